#!/usr/bin/env bash
# Runs each fuzz test for FUZZTIME (default 30s). go test writes failing inputs to testdata/fuzz of
# the package; commit them with the fix. The number of attempts to minimize an input is limited,
# because cores are large.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export COREDUMP_ALL_TESTS=1 # some seeds are real cores
time=${FUZZTIME:-30s}
failed=0
while IFS=: read -r file function; do
  package=$(dirname "$file")
  echo "fuzz $package $function ($time)"
  go test -run='^$' -fuzz="^$function\$" -fuzztime="$time" -fuzzminimizetime=100x "$package" || failed=1
done < <(grep -rHoE --include='*_test.go' '^func Fuzz[A-Za-z0-9_]*' ./cmd ./pkg ./test | sed 's/:func /:/' | sort -u)
exit "$failed"
