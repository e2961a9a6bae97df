#!/usr/bin/env bash
# Repeats the quick tests of the given packages in random order. Tests that use package synctest run
# 50 times, because random pauses and the order of goroutines decide their course. All others run 5
# times. A failure prints the seed, with which "go test -shuffle=SEED" repeats the order.
#
#   hack/repeat-tests.sh ./pkg/node/...
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export COREDUMP_ALL_TESTS=

# synctests DIR: prints a pattern for the tests in DIR that use synctest, or "^()$" if none does.
# Pass 1 collects the functions that call synctest.Test. Pass 2 collects the tests that call one of
# them; a test from pass 1 matches its own "func" line. Deeper calls are not followed.
synctests() {
  awk '
    /^func / { name = $0; sub(/^func (\([^)]*\) )?/, "", name); sub(/[[(].*/, "", name) }
    pass == 1 && /synctest\.Test\(/ { callers[name] }
    pass == 2 && name ~ /^Test/ { for (caller in callers) if ($0 ~ "[^A-Za-z]" caller "\\(") tests[name] }
    END { for (test in tests) pattern = pattern "|" test; print "^(" substr(pattern, 2) ")$" }
  ' pass=1 "$1"/*_test.go pass=2 "$1"/*_test.go
}

# repeat DIR
repeat() {
  local pattern failed=0 test=(go test -vet=off -shuffle=on -timeout=2h "$1")
  pattern=$(synctests "$1") || return
  "${test[@]}" -count=5 -skip="$pattern" || failed=1
  if [ "$pattern" != '^()$' ]; then "${test[@]}" -count=50 -run="$pattern" || failed=1; fi
  return "$failed"
}

export -f repeat synctests
# shellcheck disable=SC2016 # the inner shell expands $1
go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}}{{end}}' "$@" |
  xargs -d '\n' -n 1 -P "$(getconf _NPROCESSORS_ONLN)" bash -c 'repeat "$1"' repeat
