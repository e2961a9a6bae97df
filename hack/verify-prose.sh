#!/usr/bin/env bash
# Checks that comments and Markdown text are at most 100 columns wide. Code, tables, headings, and
# single words such as URLs can be wider. Also checks that the manual does not name releases by
# their commits.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# shellcheck disable=SC2016 # these are variables of perl
git ls-files --cached --others --exclude-standard '*.go' '*.sh' '*.yaml' '*.md' Makefile ':!*generated*' ':!*testdata*' |
  xargs perl -CSD -ne '
    s/\t/    /g;
    $code = !$code if /^\s*```/;
    $text = $ARGV =~ /\.md$/ ? !$code && !/^(#|\||<|\[|    )/ : $ARGV =~ /\.go$/ ? m{^\s*// \S} : /^\s*# \S/;
    if ($text && length > 101 && /^\W*\S+ \S/) { print "$ARGV:$.: wider than 100 columns\n"; $wide = 1 }
    if (eof) { close ARGV; $code = 0 } # counts the lines of each file
    END { exit $wide // 0 }'

# The directories in test/released are named after these commits.
commits=$(git ls-files test/released | cut -d/ -f3 | grep -oE '^[0-9a-f]{7}' | sort -u)
if git --no-pager grep --untracked -InF -e "$commits" -- README.md CHANGELOG.md SECURITY.md docs; then
  echo "These lines name the commit of a release. Name its version or its date instead." >&2
  exit 1
fi
