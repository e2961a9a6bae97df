#!/usr/bin/env bash
# Decides before the compilation whether the demo starts a node. If not, it prints the reason and
# fails. It lists the changes to the machine on standard error, and asks if it has a terminal.
set -euo pipefail

no() { echo "$*"; exit 1; }
interactive() { [[ -t 0 && -z ${DEMO_EXIT:-} ]]; }

[ "$(id -u)" = 0 ] || command -v sudo >/dev/null || no "a node needs root, and sudo is not installed"
other=$(grep -shoP '\(\K(dockerd|containerd|crio|kubelet|k3s-\w+)(?=\) [^Z])' /proc/[0-9]*/stat | head -1) || true
[ -z "$other" ] || no "$other runs on this machine, and a node would disturb it"
for program in ip mount openssl; do
  command -v $program >/dev/null || no "a node needs the program $program"
done
printf '5.7\n%s\n' "$(uname -r)" | sort -CV || no "the node needs Linux 5.7 or later"
if ! command -v apt-get >/dev/null && ! { command -v gcc >/dev/null && [ -e /usr/include/seccomp.h ]; }; then
  no "runc needs apt-get for its download, or gcc and libseccomp for its compilation"
fi
if [ "$(id -u)" = 0 ]; then
  [ -w /proc/sys/kernel/core_pattern ] || no "core_pattern is read-only, as in most containers"
elif ! interactive; then
  sudo -n true 2>/dev/null || no "a node needs root, and sudo needs a password"
fi

cat >&2 <<EOF
The demo runs a Kubernetes node on this machine, as root. Until it ends, the node
  - handles core dumps: it sets kernel.core_pattern and kernel.core_pipe_limit;
  - sets kernel.panic, kernel.panic_on_oops, kernel.keys.root_*, vm.overcommit_memory and
    vm.panic_on_oom, as each kubelet does;
  - adds cgroups, mounts, two ports on 127.0.0.1, and files in /tmp, /run, /var, /opt and /etc.
All of this is undone at the end, even after Ctrl-C or a kill. Only an empty lock file stays
in /tmp. Do not start Docker or another node until then, because they use the same directories.
EOF
if interactive; then
  read -rp "Start the node? Otherwise, a smaller demo runs. [Y/n] " answer || answer=no
  [[ ${answer,,} =~ ^(y|yes|)$ ]] || no "you did not answer yes"
  [ "$(id -u)" = 0 ] || sudo true || no "a node needs root, and sudo failed"
fi
