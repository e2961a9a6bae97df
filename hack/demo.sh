#!/usr/bin/env bash
# Checks this machine, installs the programs for the demo, and runs hack/demo (make demo). The times
# are those of the first run with two cores.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

fail() { echo "make demo: $*" >&2; exit 1; }

[ "$(uname -s)" = Linux ] || fail "requires Linux, because its kernel writes the core"
command -v go >/dev/null || fail "go is not in PATH. If you used sudo, which resets PATH, run make demo without it"
go list -m >/dev/null || fail "requires the Go version in go.mod"
mkdir -p "$(go env GOCACHE)"
free=$(df --output=avail --block-size=1G "$(go env GOCACHE)" | tail -1)
[ "$free" -ge 6 ] || fail "requires 6 GiB of free disk space for compiled packages; $(go env GOCACHE) has $free GiB"

# If core_pattern is a file name, the kernel writes cores to the directory of the process, and the
# demo can use them. Otherwise it must set core_pattern.
sudo=()
pattern=$(</proc/sys/kernel/core_pattern)
if [[ $pattern == *[/\|@]* && ! -w /proc/sys/kernel/core_pattern ]]; then
  [ "$(id -u)" != 0 ] || fail "cannot set core_pattern, which is read-only in most containers. Run the demo outside of the container"
  echo "The last step needs root to set core_pattern, which is \"$pattern\". It runs with sudo."
  sudo -v || fail "sudo failed. Run the demo as root"
  sudo=(sudo)
fi

. hack/fast-build.sh
echo "[1/5] Downloading Go modules"
go mod download
echo "[2/5] Compiling apiserver, nodehandler and the kubectl plugin (up to 7 minutes)"
make -s build PROGRAMS='apiserver nodehandler kubectl-coredump'
echo "[3/5] Downloading or compiling a control plane (up to 5 minutes)"
COREDUMP_CONTROLPLANE=$(hack/build-tools.sh controlplane)
echo "[4/5] Compiling an S3 server (1 minute)"
COREDUMP_S3SERVER=$(hack/build-tools.sh s3server)/s3server
echo "[5/5] Compiling and starting the demo"
go build -o _output/demo/ ./hack/demo ./test/crash/crasher
"${sudo[@]}" env "PATH=$PATH" "DEMO_EXIT=${DEMO_EXIT:-}" "COREDUMP_BIN=$PWD/_output/bin" \
  "COREDUMP_CONTROLPLANE=$COREDUMP_CONTROLPLANE" "COREDUMP_S3SERVER=$COREDUMP_S3SERVER" _output/demo/demo
