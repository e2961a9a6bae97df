#!/usr/bin/env bash
# Checks shell scripts with shellcheck.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
hack/install-deps.sh verify
command -v shellcheck >/dev/null # otherwise, install-deps.sh has printed how to install it
mapfile -t scripts < <(grep -rlE --exclude-dir=.git --exclude-dir=_output '^#!.*\b(ba)?sh$|^# shellcheck shell=' .)
shellcheck -x "${scripts[@]}"
