#!/usr/bin/env bash
# Runs the stages of "make test-ci", or also the long layers of "make test-all":
#
#   hack/run-stages.sh ci|all CHECK...
#
# Stages run one at a time, because the load of one would change the results of another. The run
# ends if the build or a check fails, and continues after a failed test. Its output ends with the
# summary of hack/stages, and _output/stages has the whole logs.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

[[ ${1:-} =~ ^(ci|all)$ ]] || { echo "usage: hack/run-stages.sh ci|all CHECK..." >&2; exit 2; }
layers=$1
shift

# A selection for another target must not narrow a stage. MAKEFLAGS would pass it on too.
unset SHORT PKG RUN E2E MAKEFLAGS MAKELEVEL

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

stage build make build
for check in "$@"; do
  stage "verify-$check" make "verify-$check"
done

tests test hack/unprivileged.sh make test
# The stage "test" has listed the tests that it did not run completely, as lines "PACKAGE TEST".
packages=$(cut -d' ' -f1 $dir/test.untested | sort -u | paste -sd' ')
names=$(cut -d' ' -f2 $dir/test.untested | sort -u | paste -sd'|')
tests test-unit make test-unit PKG="$packages" RUN="^($names)\\b"
tests test-integration-short make test-integration SHORT=1
tests e2e-short make e2e SHORT=1

if [ "$layers" = all ]; then
  mv /tmp/coredump-test-e2e.logs $dir/e2e-short.logs 2>/dev/null || true # e2e would replace them
  for layer in test-integration e2e test-race test-orders e2e-vm test-unit-vm e2e-k3s test-demo; do
    tests $layer make $layer
  done
  tests soak make soak SOAK=1m
fi
exit $failed
