#!/usr/bin/env bash
# Checks this machine, installs the programs for the demo, and runs hack/demo (make demo). The times
# are those of the first run with two cores.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

fail() { echo "make demo: $*" >&2; exit 1; }

[ "$(uname -s)" = Linux ] || fail "requires Linux"
command -v go >/dev/null || fail "go is not in PATH. If you used sudo, which resets PATH, run make demo without it"
go list -m >/dev/null || fail "requires the Go version in go.mod"
mkdir -p "$(go env GOCACHE)"
free=$(df --output=avail --block-size=1G "$(go env GOCACHE)" | tail -1)
needed=6
[ ! -e _output/bin/apiserver ] || needed=2 # most packages are compiled
[ "$free" -ge $needed ] || fail "requires $needed GiB of free disk space; $(go env GOCACHE) has $free GiB"

without_node() {
  echo "The demo runs without a node, so it has no pods, rollout or web page: $*."
  node=false
  sudo=()
}

PATH=$PATH:/usr/sbin:/sbin # for ip
node=true
sudo=()
[ "$(id -u)" = 0 ] || sudo=(sudo ${DEMO_EXIT:+-n})
reason=$(hack/demo/check-node.sh) || without_node "$reason"

# Prints the time each minute, and keeps sudo from asking again, until its input ends.
show_progress() {
  local minutes=0
  while read -rt 60 || [ $? -gt 128 ]; do
    echo "      $((++minutes)) min"
    [ ${#sudo[@]} = 0 ] || sudo -n true 2>/dev/null || true
  done
}

# quietly COMMAND...: prints the messages of a command only if it fails.
quietly() { "$@" 2>_output/demo/build.log || { tail -20 _output/demo/build.log >&2; return 1; }; }

# add TOOL...: links the programs of hack/build-tools.sh into one directory.
add() {
  local name dir
  for name in "$@"; do
    dir=$(hack/build-tools.sh "$name") && ln -sf "$dir"/* "$tools" || return
  done
}

# Each program comes from the fastest source that this machine has.
add_node() {
  if [ -e "$tools/kube-controller-manager" ]; then add node; else add demonode; fi || return
  add cni && { add aptruntime || add runc containerd; }
}

tools=$PWD/_output/demo/tools
$node || tools+=-without-node # a demo with a node may be running
rm -rf "$tools"
mkdir -p "$tools"
exec {progress}> >(show_progress)
echo "[1/4] Compiling this project (up to 7 minutes the first time)"
if $node; then quietly make -s build; else quietly make -s build PROGRAMS='apiserver nodehandler gc kubectl-coredump'; fi
quietly go build -ldflags='-s -w' -o _output/demo/ ./hack/demo
quietly go build -o _output/demo/ ./test/crash/crasher
for version in 1.0.0 1.1.0; do
  quietly go build -gcflags='-N -l' -ldflags="-X main.version=$version" -o _output/demo/shop-$version ./hack/demo/shop
done
echo "[2/4] Downloading or compiling Kubernetes (up to 8 minutes)"
if $node && command -v micromamba >/dev/null; then quietly add controllers; else quietly add controlplane; fi
if $node; then quietly add_node || without_node "its programs could not be downloaded or compiled"; fi
echo "[3/4] Compiling an S3 server (up to 1 minute)"
quietly add s3server
exec {progress}>&-
echo "[4/4] Starting the cluster (1 minute)"
demo=(env "PATH=$PATH" "DEMO_EXIT=${DEMO_EXIT:-}" "COREDUMP_BIN=$PWD/_output/bin"
  "COREDUMP_CONTROLPLANE=$tools" "COREDUMP_S3SERVER=$tools/s3server" _output/demo/demo "--parents=$PPID,$$")
if $node; then
  code=0
  "${sudo[@]}" "${demo[@]}" --node || code=$?
  [ $code = 3 ] || exit $code # exitNoNode in hack/demo/node.go
  without_node "the node failed to start with the error above"
fi
exec "${demo[@]}"
