#!/usr/bin/env bash
# Lets root run a command as an ordinary user, with the limits of a container: 64 MiB of /dev/shm,
# and a read-only /proc/sys. As after a login, the soft limit on open files is 1,024. For other
# users, it only runs the command.
#
#   hack/unprivileged.sh make test
#
# A user namespace maps root to the ID 1000, without capabilities. The command therefore keeps its
# caches, and can write all files of root: this is not a sandbox.
set -euo pipefail

[ $# -gt 0 ] || { echo "usage: hack/unprivileged.sh COMMAND [ARGUMENT...]" >&2; exit 2; }
[ "$(id -u)" = 0 ] || exec "$@"

as_user=(unshare --mount sh -ec '
  mount -t tmpfs -o size=64m,nosuid,nodev,noexec shm /dev/shm
  mount -o bind,ro /proc/sys /proc/sys
  ulimit -Sn 1024
  exec unshare --map-user=1000 --map-group=1000 "$@"' sh)
if ! "${as_user[@]}" true; then
  echo "NOT TESTED as an ordinary user: cannot create namespaces. Outside of CI, the command runs as root." >&2
  [ "${CI:-}" != true ] || exit 1
  exec "$@"
fi

# Go would reuse the results of tests that have passed as root.
GOFLAGS="$(go env GOFLAGS) -count=1" exec "${as_user[@]}" "$@"
