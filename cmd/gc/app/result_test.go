// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/pkg/util/gcresult"
	"example.io/coredump/test/required"
)

func (l *life) wantResult(want string) *life {
	l.t.Helper()
	if got := string(l.result.Encode()); got != want {
		l.t.Errorf("the result is %s, want %s", got, want)
	}
	return l
}

func TestResult(t *testing.T) {
	runLives(t, map[string]func(*life){
		"of a prune": func(l *life) {
			l.crashed("bank/1").crashed("bank/2").create("shop/3").gc(0, held).
				wantResult(`{"message":"Removed 0 dumps.","holdCount":1,"holds":["shop"],"hiddenNamespaces":1}`)
		},
		"of a dry run": func(l *life) {
			l.gc(0, "", "--dry-run").wantResult(`{"message":"Would remove 0 dumps.","proceed":true}`)
		},
		"without the cluster": func(l *life) {
			l.in(unknown).gc(0, "", "--gone-namespace-grace=0").wantResult(`{"message":"Removed 0 dumps.","holdCount":0}`)
		},
		"of a limit that waits": func(l *life) {
			l.typoWaits().contains(l.result.Message, "A lowered limit waits for 3 days; restore it, or confirm it with kubectl coredump admin prune")
		},
		"of an unavailable store": func(l *life) {
			l.failing(fails(storage.ErrUnavailable, storagetest.OpList))
			for _, flag := range []string{"--dry-run=false", "--dry-run", "--list", "--hold=shop", "--release=shop", "--remove-namespace=shop/1"} {
				if r := l.gc(3, "", flag).result; !strings.HasPrefix(r.Message, "Failed to finish: ") || r.Proceed || r.HoldCount != nil {
					l.t.Errorf("the result of %s is %s, want only the failure", flag, r.Encode())
				}
			}
		},
		"of an invalid command line": func(l *life) {
			l.gc(2, "", "--max-age=30m").contains(l.result.Message, "--max-age 30m: must be at least 1h")
			l.gc(2, "", "argument").contains(l.result.Message, "unexpected argument")
			l.gc(2, "", "--list", "--hold=shop").contains(l.result.Message, "a run has one operation")
			l.gc(2, "", "--remove-namespace=shop").contains(l.result.Message, "as in kubectl coredump admin list (gc --list)")
			l.gc(2, "", "--force").prints("unknown flag").wantResult(`{"message":""}`)
		},
	})
}

func TestResultFile(t *testing.T) {
	e := newEnvironment(t)
	file := filepath.Join(t.TempDir(), "result.json")
	code := e.run("--result-file="+file, "--hold="+strings.Repeat("\"<\x01,", 300)+strings.Repeat("é", 100))
	data, err := os.ReadFile(file)
	required.NoError(t, err)
	result, err := gcresult.Decode(string(data))
	if code != exitUsage || err != nil || len(data) > gcresult.MaxSize || result.Message == "" {
		t.Errorf("gc exits with %d and writes %s (%v), want %d and a result of at most %d bytes", code, data, err, exitUsage, gcresult.MaxSize)
	}
	e.want(e.run("--result-file="+filepath.Join(file, "impossible")), exitDone)
	e.contains(e.out, "Failed to write the result")
}
