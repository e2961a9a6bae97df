#!/usr/bin/env bash
# Boots a virtual machine with Debian, systemd, cgroup v2 and AppArmor, and runs a command beside
# it, on this machine. The command reaches the virtual machine with the programs in this directory:
#
#   hack/vm/run.sh guest                         opens a shell in the guest
#   hack/vm/run.sh guest uname -r                runs a command there
#   go test -exec="$PWD/hack/vm/run.sh guest-test" ./cmd/corepipe
#
# QEMU emulates the processor, so KVM is not needed. QEMU and the command share a network namespace
# without a way out, in which this machine is 10.99.0.1 and the guest 10.99.0.2. They also have
# their own processes, /run and TMPDIR, which the kernel removes when this script or its parent
# ends. Changes to the disk are lost. Only the logs in _output/vm-logs remain.
#
# COREDUMP_VM selects another machine; see variants.sh.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
namespaces=(unshare --net --mount --pid --kill-child --mount-proc)
# shellcheck source=hack/vm/variants.sh
. "$here/variants.sh"

if [ $# = 0 ]; then
  echo "usage: hack/vm/run.sh COMMAND [ARGUMENT...], such as: hack/vm/run.sh guest uname -r" >&2
  exit 2
fi
if [ $$ != 1 ]; then # not yet in the namespaces
  "$here/check.sh"
  COREDUMP_VM_IMAGE=$("$here/../build-tools.sh" "vm${COREDUMP_VM:+-$COREDUMP_VM}")
  export COREDUMP_VM_IMAGE
  exec setpriv --pdeathsig=KILL "${namespaces[@]}" "$here/run.sh" "$@"
fi

mount -t tmpfs run /run
ip -batch - <<END
link set lo up
tuntap add vm mode tap
address add 10.99.0.1/24 dev vm
link set vm up
END
COREDUMP_VM_LOGS=$(realpath -m "$here/../../_output/vm-logs")
rm -rf "$COREDUMP_VM_LOGS"
mkdir -p "$COREDUMP_VM_LOGS"

# The cloud kernels of Debian contain the drivers for NVMe and ext4, so there is no initrd.
kernel+=(root=/dev/nvme0n1 rw quiet net.ifnames=0)
# These save time, or allow for a slow machine. With random addresses, QEMU would translate each
# program again at each start.
kernel+=(norandmaps mitigations=off init_on_alloc=0 nowatchdog no_timer_check tsc=reliable nvme_core.io_timeout=600)
"${emulator[@]}" -accel tcg,thread=multi -smp 2 -m 3072 \
  -nodefaults -display none -serial "file:$COREDUMP_VM_LOGS/console.log" \
  -kernel "$COREDUMP_VM_IMAGE/kernel" -append "${kernel[*]}" \
  -drive "file=$COREDUMP_VM_IMAGE/disk,format=raw,if=none,id=disk,snapshot=on" -device nvme,drive=disk,serial=1 \
  -netdev tap,id=net,ifname=vm,script=no,downscript=no -device virtio-net-pci,netdev=net,romfile= \
  -device virtio-rng-pci -gdb unix:/run/qemu-gdb,server=on,wait=off </dev/null &
qemu=$!
if [ "${COREDUMP_VM:-}" != arm64 ]; then
  "$here/watchdog.sh" /run/qemu-gdb </dev/null &>"$COREDUMP_VM_LOGS/watchdog.log" &
fi

export COREDUMP_VM_LOGS PATH=$here:$PATH TMPDIR=/run/coredump-vm
mkdir -m 1777 $TMPDIR
until guest true </dev/null 2>/dev/null; do
  if ! kill -0 $qemu 2>/dev/null || [ $SECONDS -gt 300 ]; then
    echo "The virtual machine did not start; see $COREDUMP_VM_LOGS/console.log" >&2
    exit 1
  fi
  sleep 1
done
# bash must remain the first process, which collects those that end.
"$@" || {
  status=$?
  tail -n 20 "$COREDUMP_VM_LOGS"/{console,watchdog}.log >&2 2>/dev/null || true
  exit $status
}
