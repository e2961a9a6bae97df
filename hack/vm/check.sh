#!/usr/bin/env bash
# Fails with the reason if this machine cannot run the virtual machine of hack/vm/run.sh.
set -euo pipefail
# shellcheck source=hack/vm/variants.sh
. "$(dirname "${BASH_SOURCE[0]}")/variants.sh"

needs() {
  echo "the virtual machine needs $*" >&2
  exit 1
}

[ "$(id -u)" = 0 ] || needs root
[ "$(uname -m)" = x86_64 ] || needs "an x86-64 machine"
grep -qx ID=debian /etc/os-release || needs "Debian, from whose packages it is built"
for program in "${emulator[0]}" mmdebstrap mke2fs ip ssh gdb; do
  command -v "$program" >/dev/null || needs "$program: hack/install-deps.sh vm"
done
unshare --net --mount --pid --fork --mount-proc true 2>/dev/null || needs "the permission to create namespaces"
unshare --net ip tuntap add vm mode tap 2>/dev/null || needs /dev/net/tun
