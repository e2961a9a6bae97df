#!/usr/bin/env bash
# Writes dockerd, docker-proxy and docker of Debian 13 to a directory.
# hack/build-tools.sh calls it, and keeps the result:
#
#   download.sh DIRECTORY
#
# The programs also run on Debian 12, whose own Docker is too old for cri-dockerd. apt uses the
# mirror of this machine, but its own lists, so the script needs no root and installs nothing.
set -euo pipefail
suite=trixie version=26.1.5
dest=$1
work=$dest/work
mkdir -p "$work/lists/partial" "$work/parts"
cd "$work"
touch status
# shellcheck disable=SC2016 # this is a variable of apt
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Created-By: Packages' | sed -n 1p)
if [ -z "$mirror" ]; then
  echo "apt knows no packages of Debian; run apt-get update" >&2
  exit 1
fi
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" >sources.list

options=(-o Dir::State::lists="$work/lists" -o Dir::State::status="$work/status" -o Dir::Cache="$work"
  -o Dir::Etc::sourcelist="$work/sources.list" -o Dir::Etc::sourceparts="$work/parts"
  -o Acquire::Languages=none -o APT::Sandbox::User="$(id -un)")
apt-get "${options[@]}" -qq update
apt-get "${options[@]}" -qq download "docker.io=$version*" "docker-cli=$version*"
for package in *.deb; do dpkg -x "$package" .; done
cp usr/sbin/{dockerd,docker-proxy} usr/bin/docker "$dest"
rm -r "$work"
"$dest/dockerd" --version
