#!/usr/bin/env bash
# Writes docs/reference: the --help of each program, the URLs of the storage drivers, and the
# metrics.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
make build >/dev/null
mkdir -p docs/reference
for program in apiserver gc kubectl-coredump nodehandler; do # users run no other program
  hack/reference.sh "$program" >"docs/reference/$program.txt"
done
go run ./hack/storeurl >docs/reference/store-url.md
go run ./hack/metricsdoc >docs/reference/metrics.md
