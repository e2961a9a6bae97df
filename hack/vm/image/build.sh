#!/usr/bin/env bash
# Writes the kernel and the disk of the virtual machine to a directory. hack/build-tools.sh calls
# it, and keeps the result:
#
#   build.sh DIRECTORY [VARIANT]
#
# The packages come from the sources of Debian that apt uses on this machine, so the guest has the
# same release, unless its variant needs another. hack/vm/variants.sh lists them. Run this script in
# its own mount namespace, so that no mount remains after a kill.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
dest=$1
variant=${2:-}

packages=(
  tiny-initramfs # the kernel requires a generator, and this is the fastest; the result is not used
  systemd systemd-sysv systemd-coredump dbus udev kmod apparmor iproute2 iptables procps openssh-server
  containerd runc containernetworking-plugins
)

# shellcheck disable=SC2016 # these are variables of apt
mapfile -t sources < <(apt-get indextargets --format 'deb $(REPO_URI) $(RELEASE) main' \
  'Origin: Debian' 'Component: main' 'Created-By: Packages' | sort -u)
if [ ${#sources[@]} = 0 ]; then
  echo "apt knows no packages of Debian; run apt-get update" >&2
  exit 1
fi
# shellcheck disable=SC2016
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Created-By: Packages' | sed -n 1p)

# bootstrap DIRECTORY OPTION...: installs the packages.
bootstrap() {
  mmdebstrap --quiet --mode=root --include="${packages[*]}" "${@:2}" \
    --aptopt="$(apt-config dump Acquire | grep -E '^Acquire::(https?::|Check-)' || echo '#')" \
    "$release" "$1" "${sources[@]}"
}

# shellcheck source=/dev/null
release=$(. /etc/os-release && echo "$VERSION_CODENAME")
unit_tests=gcc,libc6-dev,gdb-minimal
case $variant in
'') more=linux-image-cloud-amd64,$unit_tests ;;
linux-5.10)
  sources+=("deb $mirror bullseye main")
  more=linux-image-cloud-amd64/bullseye,$unit_tests
  ;;
selinux)
  release=trixie
  sources=("deb $mirror $release main")
  more=linux-image-cloud-amd64,selinux-policy-default,policycoreutils,selinux-utils
  ;;
arm64) more=kmod ;;
esac

mkdir "$dest/root"
mount -t tmpfs root "$dest/root"
root=$dest/root/debian
bootstrap "$root" --variant=apt --include="$more" \
  --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*'
"$here/configure.sh" "$root"
case $variant in
selinux)
  # The policy of Debian forbids containerd to start the network plugins. Pods remain confined.
  echo '(typepermissive dockerd_t)' >"$root/root/containerd.cil"
  chroot "$root" semodule --noreload --install=/root/containerd.cil
  chroot "$root" setfiles -F /etc/selinux/default/contexts/files/file_contexts /
  ;;
arm64)
  # This machine cannot run the scripts of these packages, so their results are taken from x86-64.
  bootstrap "$root/arm64" --variant=extract --architectures=arm64 --include='?essential' \
    --include=linux-image-cloud-arm64 --hook-dir=/usr/share/mmdebstrap/hooks/merged-usr
  rm -r "$root"/arm64/{etc,var}
  (cd "$root" && find usr -lname '/etc/alternatives/*' -exec cp -a --parents -t arm64 etc var {} +)
  chroot "$root" depmod --basedir=/arm64 "$(ls "$root/arm64/lib/modules")"
  root=$root/arm64
  ;;
esac
mv "$root"/boot/vmlinuz-* "$dest/kernel"
mke2fs -q -t ext4 -E lazy_itable_init=0 -d "$root" "$dest/disk" 16G >/dev/null
umount "$dest/root"
rmdir "$dest/root"
