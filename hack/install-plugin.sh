#!/usr/bin/env bash
# Builds kubectl-coredump, and copies it with its completion to BINDIR or PREFIX/bin. By default, it
# selects a directory of the PATH. "make install" runs this script.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

in_path() { [[ :$PATH: == *":$1:"* || :$PATH: == *":$1/:"* ]]; }
writable() { mkdir -p "$1" 2>/dev/null && [ -w "$1" ]; }

default_dir() {
  local dir
  for dir in "$(go env GOBIN)" "$HOME/.local/bin" "$HOME/bin" "$(go env GOPATH | cut -d: -f1)/bin" /usr/local/bin; do
    if in_path "$dir" && writable "$dir"; then
      echo "$dir"
      return
    fi
  done
  echo "$HOME/.local/bin"
}

dir=${BINDIR:-${PREFIX:+$PREFIX/bin}}
dir=${dir:-$(default_dir)}
[[ $dir/ != \~/* ]] || dir=$HOME${dir:1} # sh and zsh do not expand it in BINDIR=~/bin
if ! writable "$dir"; then
  echo "Cannot write to $dir. Select another directory with make install BINDIR=DIRECTORY." >&2
  exit 1
fi
dir=$(cd "$dir" && pwd)

make build PROGRAMS=kubectl-coredump BIN=_output/bin
install -m 755 _output/bin/kubectl-coredump artifacts/krew/kubectl_complete-coredump "$dir"
echo "Installed kubectl-coredump and kubectl_complete-coredump in $dir."

found=$(command -v kubectl-coredump || true)
if [ "$found" -ef "$dir/kubectl-coredump" ]; then
  echo "Try: kubectl coredump --help"
else
  echo "kubectl ${found:+runs $found, and }does not find them until you run: export PATH=\"$dir:\$PATH\""
fi
