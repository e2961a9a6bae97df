#!/usr/bin/env bash
# Checks that no exported name of the last release below pkg and cmd is removed or changed. It is a
# step of docs/releasing.md, and not of "make verify". It needs the git history.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
read -r _ commit <hack/external/release/commits
sources=$(mktemp -d)
trap 'rm -rf "$sources"' EXIT
git archive "$commit" | tar -xC "$sources"
go run ./hack/apidiff -all "$sources" .
