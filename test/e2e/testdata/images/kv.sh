#!/bin/sh
# Copyright The coredump authors.
# SPDX-License-Identifier: Apache-2.0

# A service that panics at its start if its image has the file /bug, or if the variable BROKEN is
# "all" or the name of its pod. With the variable EXIT, it exits with that code. With the argument
# probe, it only reports whether it would run.
set -eu

if [ -n "${EXIT:-}" ]; then
  exit "$EXIT"
fi
if [ -e /bug ] || [ "${BROKEN:-}" = all ] || [ "${BROKEN:-}" = "$POD" ]; then
  [ "${1:-}" != probe ] || exit 1
  exec /gocrash
fi
[ "${1:-}" = probe ] || exec sleep 3600
