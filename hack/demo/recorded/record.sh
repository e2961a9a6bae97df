#!/usr/bin/env bash
# Writes crash.tar.gz, with crasher.c, its executable for amd64, and its core. The demo uses them on
# machines where it gets no core from the kernel. This script needs root.
#
# A core describes the processor, the kernel and the environment. So the program crashes in the
# virtual machine, and without variables.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

../../vm/run.sh guest bash -ec '
  mkdir /shop && cd /shop && cat >crasher.c
  gcc -g -static -nostdlib -ffile-prefix-map=/shop=. -o crasher crasher.c
  sysctl -q kernel.core_pattern=core kernel.core_uses_pid=0
  ulimit -c unlimited
  env -i ./crasher || true
  tar -cz --numeric-owner crasher.c crasher core' <crasher.c >crash.tar.gz.new
mv crash.tar.gz.new crash.tar.gz
