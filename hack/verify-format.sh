#!/usr/bin/env bash
# Checks that gofmt -s would not change a file.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# A syntax error ends the check. Some versions of gofmt also fail after a difference.
diff=$(gofmt -s -d .) || [ -n "$diff" ]
[ -z "$diff" ] || { echo "$diff"; echo "not formatted: make update-format" >&2; exit 1; }
