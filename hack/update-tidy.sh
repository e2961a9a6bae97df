#!/usr/bin/env bash
# Runs go mod tidy for each module of the repository. The modules that the demo compiles get the
# dependency versions of the project, because packages with equal versions are compiled only once.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
go mod tidy
mapfile -t project < <(awk '$2 ~ /^v[0-9]/ {print "-require=" $1 "@" $2}' go.mod)
for mod in kubernetes s3server; do
  go -C "hack/external/$mod" mod edit "${project[@]}"
done
for mod in hack/{tools,external/*}/go.mod; do
  go -C "$(dirname "$mod")" mod tidy
done
