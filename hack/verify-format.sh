#!/usr/bin/env bash
# Checks that gofmt -s would not change a file.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
diff=$(gofmt -s -d . 2>&1) || true # only some versions of gofmt fail after a difference
[ -z "$diff" ] || { echo "$diff"; echo "not formatted: make update-format" >&2; exit 1; }
