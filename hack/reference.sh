#!/usr/bin/env bash
# Prints the --help of a program in _output/bin and of its commands, for
# docs/reference/<program>.txt.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
program=_output/bin/$1
"$program" --help
for command in $("$program" --help | sed -n '/^[A-Z].* Commands:$/,/^$/s/^  \([a-z]\{1,\}\) .*/\1/p'); do
  [ "$command" != help ] || continue
  printf '\n--- %s %s\n\n' "$1" "$command"
  "$program" "$command" --help
done
