#!/usr/bin/env bash
# Runs a node in a container, as kind, k3d and minikube do, until the standard input ends:
#
#   run.sh DIRECTORY NUMBER [VISIBLE...]
#
# The node has its own root, and mount, PID, network, IPC, UTS and cgroup namespaces, without a
# route out. Its name is node-NUMBER, and its address 10.77.0.NUMBER. It can write to DIRECTORY,
# and read /usr and the VISIBLE directories, all at their usual paths. It is ready for enter.sh
# when DIRECTORY/node-NUMBER/pid exists. The script needs root and cgroup v1.
#
# By default, the node cannot change the kernel settings, and its processes dump no cores. These
# variables change that:
#
#   CORES=1        allows both. The script restores the settings after the node has ended.
#   MOUNTS='A B'   creates these directories on this machine for the node, and removes them too.
set -euo pipefail
dir=$1 number=$2 node=$1/node-$2

# outside starts the node in new cgroups, and cleans up after it.
outside() {
  local name path parent file
  groups=() created=()
  declare -gA settings=()
  trap '' PIPE
  trap cleanup EXIT
  for path in ${MOUNTS:-}; do
    mkdir "$path"
    created+=("$path")
  done
  if [ -n "${CORES:-}" ]; then
    for file in /proc/sys/{kernel/core_pattern,kernel/core_pipe_limit,fs/suid_dumpable}; do settings[$file]=$(<"$file"); done
  fi
  while IFS=: read -r _ name path; do
    name=${name#name=}
    parent=/sys/fs/cgroup/${name:-unified}${path%/}
    [ -d "$parent" ] || continue # cgroup v2 is optional
    mkdir "$parent/nested-$$"
    groups+=("$parent/nested-$$")
    if [ "$name" = cpuset ]; then cp "$parent"/cpuset.{cpus,mems} "$parent/nested-$$"; fi
  done </proc/self/cgroup
  (
    for path in "${groups[@]}"; do echo $BASHPID >"$path/cgroup.procs"; done
    # With the limit 1, the kernel does not even start a core handler.
    if [ -n "${CORES:-}" ]; then ulimit -c hard; else prlimit --pid $BASHPID --core=1:1; fi
    exec unshare --mount --pid --net --ipc --uts --cgroup --fork --kill-child "$0" "$@"
  )
}

cleanup() {
  local file
  set +e
  for file in "${!settings[@]}"; do echo "${settings[$file]}" >"$file"; done
  rm -rf --one-file-system "$node"/{pid,root} "${created[@]}"
  [ ${#groups[@]} != 0 ] || return
  for _ in {1..100}; do # a cgroup is busy for a moment after its last process
    find "${groups[@]}" -depth -type d -exec rmdir {} + 2>/dev/null
    [ -n "$(find "${groups[@]}" -prune 2>/dev/null)" ] || return 0
    sleep 0.1
  done
  echo "failed to remove the cgroups ${groups[*]}" >&2
  exit 1
}

# files creates the root of the node in the working directory.
files() {
  local path name
  mkdir -p etc proc sys dev run tmp opt root old var/{lib,log}
  for path in bin sbin lib lib64; do ln -s usr/$path $path; done
  ln -s ../run var/run
  cp -aL /etc/{os-release,protocols} etc
  cp -a /etc/alternatives etc
  for name in ip{,6}tables{,-save,-restore}; do ln -sf /usr/sbin/xtables-legacy-multi "etc/alternatives/$name"; done
  echo root:x:0:0::/root:/bin/sh >etc/passwd
  echo root:x:0: >etc/group
  echo "127.0.0.1 localhost node-$number" >etc/hosts
  echo 'hosts: files' >etc/nsswitch.conf
  echo "nameserver 10.77.0.$number" >etc/resolv.conf # nothing answers, but Docker would add public servers
  tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
  for path in /usr "$@"; do mkdir -p ".$path" && mount --bind -o ro "$path" ".$path"; done
  mount -t proc proc proc
  mount -t sysfs sysfs sys
  mount -o remount,bind,ro sys
  for path in run dev sys/fs/cgroup; do mount -t tmpfs -o mode=755 tmpfs $path; done
  for path in "$dir" ${MOUNTS:-}; do mkdir -p ".$path" && mount --bind "$path" ".$path"; done
  cp -a /dev/{null,zero,full,random,urandom,tty,kmsg,fd,stdin,stdout,stderr} dev
  mkdir dev/shm
  while IFS=: read -r _ name _; do
    [ -n "$name" ] || continue
    mkdir "sys/fs/cgroup/${name#name=}"
    mount -t cgroup -o "${name/#name=/none,name=}" cgroup "sys/fs/cgroup/${name#name=}"
  done </proc/self/cgroup
}

# protect keeps the node from changing the kernel settings of this machine. kubelet insists on its
# own values for some of them, so it gets ordinary files.
protect() {
  local path setting
  [ -n "${CORES:-}" ] || for path in proc/sys/{kernel,vm,fs}; do mount --bind -o ro "$path" "$path"; done
  for setting in vm/{overcommit_memory=1,panic_on_oom=0} kernel/{panic=10,panic_on_oops=1} \
    kernel/keys/{root_maxkeys=1000000,root_maxbytes=25000000}; do
    path=$(mktemp -p run)
    echo "${setting#*=}" >"$path"
    mount --bind "$path" "proc/sys/${setting%=*}"
  done
}

# network creates the bridge eth0, to which the other node can be connected.
network() {
  local other=$((3 - number))
  ip link set lo up
  ip link add eth0 address "02:00:00:00:00:0$number" type bridge
  ip address add "10.77.0.$number/24" dev eth0
  ip link set eth0 up
  ip route add 10.78.0.0/24 dev eth0                  # Services
  ip route add 10.79.$other.0/24 via 10.77.0.$other # pods
  echo 1 >/proc/sys/net/ipv4/ip_forward
}

if [ $$ != 1 ]; then
  outside "$@"
  exit
fi
read -r pid _ </proc/self/stat # still the /proc of this machine
mkdir -p "$node/root"
mount --bind "$node/root" "$node/root"
cd "$node/root"
files "${@:3}"
protect
pivot_root . old
cd /
umount --lazy old
mount --make-rshared /
hostname "node-$number"
network
printf 'export PATH=%q KUBECONFIG=%q NODE=%q\n' "$PATH" "$dir/pki/admin" "$node" >/etc/environment
echo "$pid" >"$node/pid.new"
mv "$node/pid.new" "$node/pid"
cat >/dev/null # meanwhile, this shell reaps the orphans of the node
