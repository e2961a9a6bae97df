# shellcheck shell=bash
# shellcheck disable=SC2034 # hack/vm/run.sh and check.sh use these variables
# Sets how QEMU boots the variant in COREDUMP_VM, which is VM in the Makefile. Each variant has its
# own image, which hack/vm/image/build.sh builds at its first use:
#
#   (empty)      the release of Debian that this machine has, with AppArmor
#   linux-5.10   the same with the kernel of Debian 11
#   selinux      Debian 13 with SELinux in enforcing mode
#   arm64        the first one on ARM64, with the processor of Graviton 2
#
# There is none with CRI-O, because Debian does not package it.

# This processor lacks AVX2, which is slow in QEMU. pku adds protection keys.
emulator=(qemu-system-x86_64 -cpu 'SandyBridge,+pku,-x2apic,-tsc-deadline')
kernel=(console=ttyS0)
case ${COREDUMP_VM:-} in
'' | linux-5.10) ;;
selinux) kernel+=(security=selinux enforcing=0) ;; # until the tests start containerd
arm64)
  emulator=(qemu-system-aarch64 -machine 'virt,gic-version=3' -cpu neoverse-n1)
  kernel=(console=ttyAMA0)
  ;;
*)
  echo "unknown virtual machine \"$COREDUMP_VM\": VM must be linux-5.10, selinux, arm64, or empty for the default" >&2
  exit 2
  ;;
esac
