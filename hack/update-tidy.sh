#!/usr/bin/env bash
# Runs go mod tidy for each module of the repository. The modules that share many dependencies with
# the project get its versions, because packages with equal versions are compiled only once. Helm
# keeps its own, because it follows each release of Kubernetes only after some months.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
go mod tidy
mapfile -t project < <(awk '$2 ~ /^v[0-9]/ {print "-require=" $1 "@" $2}' go.mod)
for mod in kubernetes s3server quickstart gcsserver; do
  go -C "hack/external/$mod" mod edit "${project[@]}"
done
# The replace lines for the libraries of Kubernetes would override these versions.
awk '$2 == "=>" {replaced[$1]} FILENAME == "go.mod" && $1 in replaced {print "-replace=" $1 "=" $1 "@" $2}' \
  hack/external/kubernetes/go.mod go.mod | xargs go -C hack/external/kubernetes mod edit
for mod in hack/{tools,external/*}/go.mod; do
  go -C "$(dirname "$mod")" mod tidy
done
