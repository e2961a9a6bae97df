#!/usr/bin/env bash
# Prints the --help of a program in _output/bin and of its commands, for
# docs/reference/<program>.txt.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# describe PROGRAM [COMMAND...]: prints the help of a command, and of all commands below it.
describe() {
  local help command
  help=$("_output/bin/$1" "${@:2}" --help)
  echo "$help"
  sed -n '/^[A-Z].* Commands:$/,/^$/s/^  \([a-z]\{1,\}\) .*/\1/p' <<<"$help" | while read -r command; do
    case $command in help | bash | fish | powershell | zsh) continue ;; esac
    printf '\n--- %s\n\n' "$* $command"
    describe "$@" "$command" </dev/null
  done
}

describe "$1"
