#!/usr/bin/env bash
# Unpacks Ceph from a suite of Debian into DIRECTORY/root, with all that it needs, and adds
# serve.sh. hack/build-tools.sh calls it, and keeps the result:
#
#   download.sh DIRECTORY SUITE
#
# The packages come from the mirror that apt uses on this machine. The script needs root, but
# installs nothing.
set -euo pipefail
dest=$1 suite=$2
# shellcheck disable=SC2016 # this is a variable of apt
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Created-By: Packages' | sed -n 1p)
if [ -z "$mirror" ]; then
  echo "apt knows no packages of Debian; run apt-get update" >&2
  exit 1
fi
mmdebstrap --quiet --mode=root --variant=extract --include=radosgw,ceph-mon,ceph-osd \
  --aptopt="$(apt-config dump Acquire | grep -E '^Acquire::(https?::|Check-)' || echo '#')" \
  "$suite" "$dest/root" "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main"
ln -sf usr/{lib,lib64} "$dest/root"
cp "$(dirname "${BASH_SOURCE[0]}")/serve.sh" "$dest"
