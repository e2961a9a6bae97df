#!/usr/bin/env bash
# Runs a command in the namespaces and cgroups of a node of run.sh:
#
#   enter.sh DIRECTORY/node-NUMBER COMMAND...
#
# The working directory stays the same if the node can see it. kubectl and helm act as the
# administrator of the cluster.
set -euo pipefail
pid=$(<"$1/pid")
if [ "$(nsenter --uts --target "$pid" hostname)" != "$(basename "$1")" ]; then
  echo "$1 does not run" >&2
  exit 1
fi
shift
while IFS=: read -r _ name path; do
  name=${name#name=}
  procs=/sys/fs/cgroup/${name:-unified}$path/cgroup.procs
  if [ -e "$procs" ]; then echo $$ >"$procs"; fi
done <"/proc/$pid/cgroup"
prlimit --pid $$ --core="$(prlimit --pid "$pid" --core --noheadings --raw --output=SOFT)"
# shellcheck disable=SC2016 # the shell in the node expands them
exec nsenter --mount --pid --net --ipc --uts --cgroup --target "$pid" /usr/bin/env -i HOME=/root \
  /bin/sh -c '. /etc/environment; cd "$0" 2>/dev/null; exec "$@"' "$PWD" "$@"
