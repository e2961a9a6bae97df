#!/usr/bin/env bash
# Checks that comments and Markdown text are at most 100 columns wide. Code, tables, headings, and
# single words such as URLs can be wider.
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
