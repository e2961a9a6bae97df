// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"
)

var crashed = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// logOf returns a log with the lines of a text, written some seconds before the crash.
func logOf(seconds int, stream, text string) (log string) {
	for line := range strings.SplitSeq(text, "\n") {
		log += crashed.Add(-time.Duration(seconds)*time.Second).Format(time.RFC3339Nano) + " " + stream + " " + line + "\n"
	}
	return log
}

func TestFindSelectsTheErrorAndNotItsTrace(t *testing.T) {
	// The lines that begin with > are the last words.
	for name, text := range map[string]string{
		"Go": `serving
unexpected fault address 0x7f
>fatal error: fault
>[signal SIGBUS: bus error code=0x2 addr=0x7f pc=0x1]
panic({0x1, 0x2})
runtime.fatalpanic(0x1)
	runtime/panic.go:1094 +0x48
SIGQUIT: quit`,
		"Redis": `>1:M # === ASSERTION FAILED ===
>1:M # ==> debug.c:499 '1 == 2' is not true
redis-server *:0(_serverAssert+0x62)[0x55]
# Errorstats`,
		"HAProxy": `>Thread 2 is about to kill the process.
  Thread 1 : id=0x7f act=0
      1/1    stuck=0 prof=0 harmless=1
*>Thread 2 : id=0x7e act=1
>      1/2    stuck=1 prof=0 harmless=0
             curr_task=0`,
		"C++":   ">terminate called after throwing an instance of 'std::out_of_range'\n>  what():  stoi",
		"Rust":  ">thread 'main' panicked at src/main.rs:2:5:\n>no such cart\nnote: run with RUST_BACKTRACE=1",
		".NET":  ">Stack overflow.\nRepeat 261 times:\n   at App.Walk(Int32)",
		"glog":  ">F0102 03:04:05.1 7 db.cc:9] disk is gone\n    @ 0x7f main",
		"many":  ">panic: a\n>panic: b\npanic: c\n>panic: d",
		"other": "starting\n>the ledger does not balance",
	} {
		var want []string
		for line := range strings.SplitSeq(text, "\n") {
			if words, ok := strings.CutPrefix(line, ">"); ok {
				want = append(want, strings.TrimSpace(words))
			}
		}
		log := logOf(0, "stderr", strings.ReplaceAll("\n"+text, "\n>", "\n"))
		if got := Find([]byte(log), crashed); !slices.Equal(got.Lines, want) || got.Label() != "log" {
			t.Errorf("%s: %s: %q, want %q", name, got.Label(), got.Lines, want)
		}
	}
}

func TestFindIgnoresOtherEvents(t *testing.T) {
	for log, want := range map[string]string{
		logOf(60, "stderr", "FATAL: wrong password"):                    "log: ",
		logOf(-9, "stderr", "FATAL: after the crash"):                   "log: ",
		logOf(0, "stderr", "gs 0x0"):                                    "log: ",
		logOf(5, "stderr", "connected to db"):                           "log: ",
		logOf(0, "stdout", "GET /cart 200"):                             "log: ",
		logOf(9, "stderr", "FATAL: a"):                                  "log, 9s earlier: FATAL: a",
		logOf(9, "stderr", "FATAL: a") + logOf(0, "stdout", "PANIC: b"): "log: PANIC: b",
		logOf(0, "stdout", "\x1b[31mFATAL\x1b[0m c"):                    "log: FATAL c",
		logOf(0, "stdout", "panic:"+strings.Repeat("x", 999)):           "log: panic:" + strings.Repeat("x", 194) + "..." + strings.Repeat("x", 200),
	} {
		w := Find([]byte(log), crashed)
		if got := w.Label() + ": " + strings.Join(w.Lines, "|"); got != want {
			t.Errorf("%q: %q, want %q", log, got, want)
		}
	}
}

func FuzzFind(f *testing.F) {
	f.Add([]byte(logOf(0, "stderr", "panicked at:\nb") + "garbage\n"))
	f.Fuzz(func(t *testing.T, log []byte) {
		lines := bytes.Split(log, []byte("\n"))
		if w, start := Find(log, crashed), Start(lines); len(w.Lines) > maxLines || start < 0 || start > len(lines) {
			t.Errorf("%d lines of words, and the start %d of %d, exceed the limits", len(w.Lines), start, len(lines))
		}
	})
}

func TestGistIgnoresOnlyNumbersAndIDs(t *testing.T) {
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{"2026/12/29 09:00:01 [emerg] 1#1: bind() failed", "2026/12/30 10:11:12 [emerg] 7#7: bind() failed", true},
		{"dial tcp 10.0.0.7:5432 after 1.5s", "dial tcp 10.0.13.200:5432 after 2s", true},
		{"order 8f0e2a3c-0d5c-4b3a-9f0e-2a3c0d5c4b3a is invalid", "order 11eff015-abcd-47d8-bcde-d94ff4cd7f2b is invalid", true},
		{"open /tmp/tmpx7k2p9: disk full", "open /tmp/tmp_aqzz: disk full", true},
		{"request x7Kq2PzA at 2026-12-29T09:00:01Z", "request 9mB41zzQ at 2026-12-30T10:11:12.5Z", true},
		{"No module named 'psycopg2'", "No module named 'boto3'", false},
		{"missing setting oauth2ClientId", "missing setting s3Bucket", false},
		{`duplicate location "/" in nginx.conf:3`, "invalid URL prefix in nginx.conf:3", false},
		{`unexpected "}" in nginx.conf:3`, `unexpected ";" in nginx.conf:3`, false},
		{"S3_BUCKET is not set", "S3_REGION is not set", false},
		{"第3行的金额无效", "第3行的货币未知", false},
		{"Error:\nno such table", "Error:\nno such column", false},
		{"no database", "", false},
	} {
		a := Words{Lines: strings.Split(c.a, "\n")}.Gist()
		b := Words{Lines: strings.Split(c.b, "\n")}.Gist()
		if (a == b) != c.same {
			t.Errorf("the gists of %q and %q are %q and %q, want equal ones: %t", c.a, c.b, a, b, c.same)
		}
	}
}
