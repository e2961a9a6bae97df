#!/usr/bin/env bash
# Copyright The coredump authors.
# SPDX-License-Identifier: Apache-2.0

# Creates the serving certificate of coredump-apiserver and its certificate authority:
#
#   artifacts/make-certs.sh DIR
#
# DIR/ca.crt ca.key    the authority, valid for ten years. An existing one is used again, so clients
#                      trust the new serving certificate too. Keep ca.key secret.
# DIR/tls.crt tls.key  the serving certificate, valid for as many whole days as the authority, and
#                      at most for ten years. Each run creates a new one.
set -euo pipefail

if [ $# -ne 1 ] || [ "${1#-}" != "$1" ]; then
  echo "usage: make-certs.sh DIR" >&2
  exit 2
fi
name=coredump-apiserver.coredump-system.svc # kube-apiserver verifies this name
umask 077
mkdir -p "$1"
cd "$1"

# try_to PURPOSE COMMAND... runs the command. If it fails, the script prints its output and ends.
try_to() {
  local output
  if ! output=$("${@:2}" 2>&1); then
    printf 'Error: failed to %s in %s:\n%s\n' "$1" "$PWD" "$output" >&2
    exit 1
  fi
}

if ! [ -s ca.key ] && ! [ -s ca.crt ]; then
  try_to "create the authority" \
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 3650 -keyout ca.key -out ca.crt \
    -subj /CN=coredump-ca -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign,cRLSign
elif ! [ -s ca.key ] || ! [ -s ca.crt ]; then
  echo "Error: $PWD has only one of ca.crt and ca.key. Add the other file, or use an empty directory for a new authority." >&2
  exit 1
fi

# A binary search finds the days that the authority has left, because date cannot parse its end on
# all systems. The search begins in a minute, which leaves time for the signature.
begin=$(($(date +%s) + 60))
days=0
for ((step = 2048; step > 0; step /= 2)); do
  more=$((days + step))
  if ((more <= 3650)) && openssl verify -attime $((begin + more * 86400)) -CAfile ca.crt ca.crt >/dev/null 2>&1; then
    days=$more
  fi
done
advice="To create a new authority, remove ca.crt and ca.key, and run this command again."
if ((days == 0)); then
  reason=$(openssl verify -attime $((begin + 86400)) -CAfile ca.crt ca.crt 2>&1) || true
  echo "$reason" >&2
  if [[ $reason != *"has expired"* ]]; then
    echo "Error: failed to verify $PWD/ca.crt. It must contain a root authority, or an intermediate one followed by its issuers." >&2
    exit 1
  fi
  echo "Error: $PWD/ca.crt is not valid for another day. $advice" >&2
  exit 1
elif ((days < 365)); then
  echo "Warning: $PWD/ca.crt expires in $days days. $advice" >&2
fi

work=$(mktemp -d "$PWD/.make-certs.XXXXXX")
trap 'rm -rf "$work"' EXIT
try_to "create the serving key" \
  openssl req -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout "$work/tls.key" -out "$work/csr" -subj "/CN=$name"
cat >"$work/extensions" <<EXTENSIONS
basicConstraints=critical,CA:FALSE
keyUsage=critical,digitalSignature
extendedKeyUsage=serverAuth
subjectAltName=DNS:$name,DNS:$name.cluster.local
EXTENSIONS
try_to "sign with ca.crt and ca.key" \
  openssl x509 -req -in "$work/csr" -CA ca.crt -CAkey ca.key -set_serial "0x$(openssl rand -hex 16)" -days "$days" -extfile "$work/extensions" -out "$work/tls.crt"
try_to "verify the serving certificate" openssl verify -CAfile ca.crt "$work/tls.crt"
mv "$work/tls.key" "$work/tls.crt" .
echo "certificate of $name in $PWD, until $(openssl x509 -noout -enddate -in tls.crt | cut -d= -f2)" >&2
