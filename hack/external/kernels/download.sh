#!/usr/bin/env bash
# Writes the cloud kernels of Debian to the files amd64 and arm64 in a directory.
# hack/build-tools.sh calls it, and keeps the result:
#
#   download.sh DIRECTORY
#
# apt uses the sources of this machine, but its own lists, so the script needs no root and does not
# add an architecture to the machine.
set -euo pipefail
dest=$1
work=$dest/work
mkdir -p "$work/lists/partial" "$work/parts"
cd "$work"
touch status
# shellcheck disable=SC2016 # these are variables of apt
apt-get indextargets --format 'deb $(REPO_URI) $(RELEASE) main' \
  'Origin: Debian' 'Component: main' 'Created-By: Packages' | sort -u >sources.list
if [ ! -s sources.list ]; then
  echo "apt knows no packages of Debian; run apt-get update" >&2
  exit 1
fi

options=(-o Dir::State::lists="$work/lists" -o Dir::State::status="$work/status" -o Dir::Cache="$work"
  -o Dir::Etc::sourcelist="$work/sources.list" -o Dir::Etc::sourceparts="$work/parts"
  -o 'APT::Architectures=amd64,arm64' -o Acquire::Languages=none -o APT::Sandbox::User="$(id -un)")
apt-get "${options[@]}" -qq update
for arch in amd64 arm64; do
  package=$(apt-cache "${options[@]}" depends "linux-image-cloud-$arch:$arch" | awk '$1 == "Depends:" {print $2}')
  apt-get "${options[@]}" -qq download "$package"
  dpkg-deb --fsys-tarfile ./*_"$arch".deb | tar -xO --wildcards '*/vmlinuz*' >"$dest/$arch"
done
rm -r "$work"
