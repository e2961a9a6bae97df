#!/usr/bin/env bash
# Checks that the packages which "make test" runs on macOS compile there, with their tests.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
go run ./hack/portable -check
