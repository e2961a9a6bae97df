#!/usr/bin/env bash
# Runs the stages of "make test-ci", of one part of "make test-all", or of all its parts:
#
#   hack/run-stages.sh ci|code|node|install|all CHECK...
#
# Stages run one at a time, because the load of one would change the results of another. The run
# ends if the build or a check fails, and continues after a failed test. Its output ends with the
# summary of hack/stages, and _output/stages has the whole logs.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

[[ ${1:-} =~ ^(ci|code|node|install|all)$ ]] ||
  { echo "usage: hack/run-stages.sh ci|code|node|install|all CHECK..." >&2; exit 2; }
part=$1
checks=("${@:2}")

# A selection for another target must not narrow a stage. MAKEFLAGS would pass it on too.
unset SHORT PKG RUN E2E COUNT MAKEFLAGS MAKELEVEL

dir=_output/stages
rm -rf $dir
go build -o $dir/ ./hack/stages
trap '$dir/stages report $dir' EXIT
trap 'exit 130' INT TERM # after the current stage has ended

# stage NAME COMMAND...: runs a command, and records its result.
stage() {
  echo "=== Stage $1"
  $dir/stages run $dir "$@"
}

# tests NAME COMMAND...: runs a stage after whose failure the run continues.
failed=0
tests() { stage "$@" || failed=1; }

# targets TARGET...: runs each target as a stage with its name.
targets() {
  for target in "$@"; do tests "$target" make "$target"; done
}

checks_and_unit_tests() {
  local check packages names
  for check in "${checks[@]}"; do
    stage "verify-$check" make "verify-$check"
  done
  tests test hack/unprivileged.sh make test
  # The stage "test" has listed the tests that it did not run completely, as lines "PACKAGE TEST".
  packages=$(cut -d' ' -f1 $dir/test.untested | sort -u | paste -sd' ')
  names=$(cut -d' ' -f2 $dir/test.untested | sort -u | paste -sd'|')
  tests test-unit make test-unit PKG="$packages" RUN="^($names)\\b"
}

# in_part NAME: reports whether this run includes a part.
in_part() { [[ $part == "$1" || $part == all ]]; }

stage build make build
if [ "$part" = ci ]; then
  checks_and_unit_tests
  tests test-integration-short make test-integration SHORT=1
  tests e2e-short make e2e SHORT=1
fi
if in_part code; then
  checks_and_unit_tests
  targets test-race test-orders
fi
if in_part node; then
  targets test-integration
  tests e2e make e2e GROUP=1,2,3
  mv /tmp/coredump-test-e2e.logs $dir/e2e.logs 2>/dev/null || true # e2e-last would replace them
  tests soak make soak SOAK=1m
fi
if in_part install; then
  tests e2e-last make e2e GROUP=4
  targets e2e-vm test-unit-vm e2e-k3s test-demo
fi
exit $failed
