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

if ! [ -s ca.key ] || ! [ -s ca.crt ]; then
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 3650 -keyout ca.key -out ca.crt \
    -subj /CN=coredump-ca -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign,cRLSign 2>/dev/null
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
  echo "Error: $PWD/ca.crt is not valid for another day. $advice" >&2
  exit 1
elif ((days < 365)); then
  echo "Warning: $PWD/ca.crt expires in $days days. $advice" >&2
fi

work=$(mktemp -d "$PWD/.make-certs.XXXXXX")
trap 'rm -rf "$work"' EXIT
openssl req -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout "$work/tls.key" -out "$work/csr" -subj "/CN=$name" 2>/dev/null
cat >"$work/extensions" <<EXTENSIONS
basicConstraints=critical,CA:FALSE
keyUsage=critical,digitalSignature
extendedKeyUsage=serverAuth
subjectAltName=DNS:$name,DNS:$name.cluster.local
EXTENSIONS
openssl x509 -req -in "$work/csr" -CA ca.crt -CAkey ca.key -set_serial "0x$(openssl rand -hex 16)" -days "$days" -extfile "$work/extensions" -out "$work/tls.crt" 2>/dev/null
openssl verify -CAfile ca.crt "$work/tls.crt" >/dev/null
mv "$work/tls.key" "$work/tls.crt" .
echo "certificate of $name in $PWD, until $(openssl x509 -noout -enddate -in tls.crt | cut -d= -f2)" >&2
