#!/usr/bin/env bash
# Checks that the files in docs/reference are what the code generates, and that links between
# documents are valid.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
failed=0
make build >/dev/null
for program in apiserver gc kubectl-coredump nodehandler; do # users run no other program
  diff -u "docs/reference/$program.txt" <(hack/reference.sh "$program") ||
    { echo "docs/reference/$program.txt is out of date: make update-docs" >&2; failed=1; }
done
for page in store-url:storeurl metrics:metricsdoc; do
  diff -u "docs/reference/${page%:*}.md" <(go run "./hack/${page#*:}") ||
    { echo "docs/reference/${page%:*}.md is out of date: make update-docs" >&2; failed=1; }
done

# anchors prints the anchors that GitHub creates for the headings of a document.
# shellcheck disable=SC2016 # the backquotes begin a code block
anchors() { sed -nE '/^`{3}/,/^`{3}/d; s/^#+ //p' "$1" | tr 'A-Z ' 'a-z-' | tr -cd 'a-z0-9_\n-'; }

# Links have the form [text](path), [text](path#anchor) or [text](#anchor). URLs are not checked.
while IFS=: read -r document link; do
  link=${link:2:-1}
  [[ $link != *:* ]] || continue
  target=$(dirname "$document")/${link%%#*}
  [[ $link != \#* ]] || target=$document
  if [ ! -e "$target" ] || { [[ $link == *#* ]] && ! grep -qxF -- "${link#*#}" <(anchors "$target"); }; then
    echo "$document: link to $link, which does not exist" >&2
    failed=1
  fi
done < <(git ls-files --cached --others --exclude-standard '*.md' | xargs grep -HoE '\]\([^)]+\)' || true)
exit "$failed"
