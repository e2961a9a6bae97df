#!/usr/bin/env bash
# Checks the workflows for GitHub with actionlint. They must only call make, so that each step also
# runs without GitHub, and pin actions by commit, because a tag can move.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
actionlint=$(hack/build-tools.sh actionlint)/actionlint
"$actionlint" .github/workflows/*.yaml
if grep -nE '^[ -]*(run|uses):' .github/workflows/*.yaml | grep -vE 'run: make [a-z-]+$|uses: \S+@[0-9a-f]{40} '; then
  echo "These steps must run one target of make, or use an action by its commit." >&2
  exit 1
fi
