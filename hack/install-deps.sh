#!/usr/bin/env bash
# Installs missing Debian packages for the tests, the checks, the benchmarks, the tests on a node
# or on nested nodes, the soak, the virtual machine or Ceph:
#
#   hack/install-deps.sh [test] [verify] [bench] [node] [nested] [soak] [vm] [arm64] [ceph]
#
# If it cannot install a package, for example without root, it prints the missing programs and
# succeeds. Tests that need them are skipped, and checks fail. hack/test-env.sh installs Node.js
# from conda-forge, because Debian's is too old.
set -euo pipefail

# program, package, purpose, reason
known='
gcc         gcc             test    required by the race detector
gcc         libc6-dev       test    required by the race detector
gdb         gdb             test    opens downloaded cores
gdb-multiarch gdb-multiarch test   opens served cores of arm64
lldb        lldb            test    opens served cores; its adapter opens downloads as an editor does
eu-unstrip  elfutils        test    opens rearranged cores
g++         g++             test    builds programs for stack traces
rustc       rustc-web       test    builds programs for stack traces; newer than the package rustc
musl-gcc    musl-tools      test    builds programs for stack traces
javac       default-jdk-headless test crashes for stack traces
xz          xz-utils        test    compresses symbol tables
patchelf    patchelf        test    changes programs as Nix does
dwz         dwz             test    moves debug information as Debian does
file        file            test    recognizes cores
zstd        zstd            test    reads stored cores
tar         tar             test    reads archives
bsdtar      libarchive-tools test   reads archives, as on macOS and BSD
busybox     busybox         test    reads archives, as in small images
python3     python3-zstandard test  reads archives, as scripts do
chromium    chromium        test    opens the pages about crashes
jq          jq              test    runs commands of the manual
curl        curl            test    resumes downloads
promtool    prometheus      test    tests the alerts and the dashboard
prometheus-alertmanager prometheus-alertmanager test delivers the alerts of notify
openssl     openssl         test    artifacts/make-certs.sh
mkfs.ext4   e2fsprogs       test    creates a file system that fails
qemu-system-aarch64 qemu-system-arm test emulates a processor with SVE
qemu-system-x86_64 qemu-system-x86 test emulates a processor without XSAVE
aarch64-linux-gnu-as binutils-aarch64-linux-gnu test builds a program with SVE
x86_64-linux-gnu-as binutils-x86-64-linux-gnu test builds a program without XSAVE
shellcheck  shellcheck      verify  make verify-shell
aws         awscli          bench   compared in upload_time_vs_awscli
rclone      rclone          bench   compared in upload_time_vs_rclone
gcc         libc6-dev       bench   builds the program that crashes
gdb         gdb             bench   compared in snapshot_pause_vs_gcore
g++         g++             bench   builds programs for compare_causes_found
javac       default-jdk-headless bench writes a heap dump for holders_time_vs_visualvm
visualvm    visualvm        bench   compared in holders_time_vs_visualvm
pigz        pigz            bench   compared in hold_pigz_vs_pipe
zstd        zstd            bench   compared in cpu_vs_zstd
coredumpctl systemd-coredump bench  compared in hold_systemd_vs_pipe
systemd-socket-activate systemd bench starts systemd-coredump
ip          iproute2        node    configures the network namespace
gcc         libpython3-dev  node    builds an extension of Python that crashes
openssl     openssl         node    artifacts/make-certs.sh
gpg         gpg             node    disables its core dumps in a pod
g++         libgtest-dev    node    builds a suite with death tests
visualvm    visualvm        node    reads a downloaded heap dump
tomcat      libtomcat10-java node fills its heap in a pod
rclone      rclone          node    lists the bucket in the README
/sbin/setcap libcap2-bin    node    gives a file in a pod a capability
gcc         libseccomp-dev  node    required by runc
ip          iproute2        nested  connects the nodes
openssl     openssl         nested  creates the certificates of the cluster
xtables-legacy-multi iptables nested required by kube-proxy
busybox     busybox         nested  runs in the pods
gcc         gcc             soak    builds the program that crashes
gcc         libc6-dev       soak    builds the program that crashes
ip          iproute2        soak    configures the network namespace
openssl     openssl         soak    required for a node
qemu-system-x86_64 qemu-system-x86 vm runs the virtual machine
mmdebstrap  mmdebstrap      vm      installs Debian for it
mke2fs      e2fsprogs       vm      writes its disk
ip          iproute2        vm      configures its network
ssh         openssh-client  vm      runs commands in it
gdb         gdb             vm      lets it continue after a freeze
aarch64-linux-gnu-g++ g++-aarch64-linux-gnu arm64 builds the programs that crash on ARM64
mmdebstrap  mmdebstrap      ceph    unpacks Ceph
ip          iproute2        ceph    configures the network namespace
aws         awscli          ceph    applies the policy, and copies a backup
'

templates=/usr/share/prometheus/alertmanager

# unpack PACKAGE: unpacks a package into _output/PACKAGE. These packages are not installed, because
# systemd-coredump would handle all crashes of this machine, visualvm would need a desktop, only
# pods run Tomcat, and the others would start servers.
unpack() {
  local dir
  dir=$(mktemp -d)
  chmod 755 "$dir"
  mkdir -p "_output/$1"
  if (cd "$dir" && apt-get -qq download "$1" >/dev/null 2>&1); then dpkg -x "$dir"/*.deb "_output/$1"; fi
  rm -rf "$dir"
  if [ "$1" = prometheus-alertmanager ]; then # the build of Debian has a fixed path for its templates
    install -D -m 644 -t "$templates" "_output/$1$templates"/*.tmpl
  fi
}

apt_install() { apt-get -qq install -y --no-install-recommends "$@" >/dev/null; }

# have PROGRAM PACKAGE: reports whether a program is installed. Benchmarks need the version of
# Debian, so they ignore programs in other directories.
have() {
  case $2 in
  libc6-dev) [ -e /usr/include/stdlib.h ] ;;
  python3-zstandard) /usr/bin/python3 -c 'import zstandard' 2>/dev/null ;;
  libpython3-dev) compgen -G '/usr/include/python3*/Python.h' >/dev/null ;;
  libgtest-dev) [ -d /usr/include/gtest ] ;;
  libseccomp-dev) [ -e /usr/include/seccomp.h ] ;;
  awscli | rclone | pigz) [ -x "/usr/bin/$1" ] ;;
  systemd-coredump) [ -x _output/systemd-coredump/lib/systemd/systemd-coredump ] ;;
  libtomcat*) [ -d "_output/$2/usr/share/java" ] ;;
  visualvm) [ -d _output/visualvm/usr/share/visualvm ] ;;
  prometheus) [ -x _output/prometheus/usr/bin/promtool ] || command -v promtool >/dev/null ;;
  prometheus-alertmanager) [[ -x _output/$2/usr/bin/$1 && -d $templates ]] || command -v "$1" >/dev/null ;;
  *) command -v "$1" >/dev/null ;;
  esac
}

# missing PURPOSE...: prints the lines of the table with missing programs.
missing() {
  local program package purpose why
  while read -r program package purpose why; do
    [[ " $* " == *" $purpose "* ]] || continue
    have "$program" "$package" || echo "$program $package $purpose $why"
  done < <(grep . <<<"$known")
}

[ $# -gt 0 ] || set -- test verify bench
needed=$(missing "$@")
[ -n "$needed" ] || exit 0
mapfile -t packages < <(awk '{print $2}' <<<"$needed")
if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
  echo "installing ${packages[*]}" >&2
  export DEBIAN_FRONTEND=noninteractive
  if apt-get -qq update >/dev/null; then
    wanted=()
    for package in "${packages[@]}"; do
      case $package in
      systemd-coredump | prometheus* | visualvm | libtomcat*) unpack "$package" || echo "failed to unpack $package" >&2 ;;
      *) wanted+=("$package") ;;
      esac
    done
    # Together is faster, but one missing package prevents the others.
    apt_install "${wanted[@]}" || for package in "${wanted[@]}"; do
      apt_install "$package" || echo "failed to install $package" >&2
    done
  fi
fi
missing "$@" | while read -r program package purpose why; do
  echo "MISSING: $program ($purpose: $why); on Debian, run apt-get install $package" >&2
done
