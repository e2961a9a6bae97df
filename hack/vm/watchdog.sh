#!/usr/bin/env bash
# Lets a frozen x86-64 guest of hack/vm/run.sh continue. It runs until it is killed:
#
#   watchdog.sh SOCKET
#
# Linux changes its own code, for example for the first rule of iptables, and uses a temporary
# breakpoint for that. With a thread for each processor, QEMU 7.2 can keep its translation of that
# breakpoint, and the guest then executes it endlessly. A single step through the gdb server of QEMU
# at SOCKET discards all translations. For a guest that only boots, this is harmless.
#
# To cause such a freeze, switch kernel.sched_schedstats on and off a few thousand times, while the
# guest and this machine are busy.
set -euo pipefail

# A running kernel refuses a connection to a closed port, even if its processes are slow.
responds() { [[ $(LC_ALL=C timeout 5 bash -c ': </dev/tcp/10.99.0.2/1' 2>&1) == *refused* ]]; }

while sleep 15; do
  responds && continue
  echo "$(date +%T) The guest does not respond"
  gdb -nx -batch -ex "target remote $1" -ex stepi -ex detach || true
done
