// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/node/spool"
)

// newPodLogs returns a directory like /var/log/pods of a node with 250 pods, and further names.
func newPodLogs(t testing.TB, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	for i := range 250 {
		names = append(names, fmt.Sprintf("team_web-%d_%s%012d", i, podPrefix, i))
	}
	for _, name := range names {
		must(t, os.Mkdir(filepath.Join(dir, name), 0o700))
	}
	return dir
}

func crashIn(pod string) *spool.Meta {
	return &spool.Meta{Cgroup: "0::/kubepods/pod" + pod + "/" + containerID + "\n", Verified: true}
}

func TestLogDirectoryHasTheUIDOfTheCgroup(t *testing.T) {
	const static, twice = "0123456789abcdef0123456789abcdef", podPrefix + "aaaaaaaaaaaa"
	const seventh, absent = podPrefix + "000000000007", podPrefix + "bbbbbbbbbbbb"
	dir := newPodLogs(t, "bank_etcd-n1_"+static, "a_a_"+twice, "b_b_"+twice, "evil_"+absent+"_1")
	unverified := crashIn(seventh)
	unverified.Verified = false
	for _, c := range []struct {
		meta      *spool.Meta
		dir, want string
	}{
		{crashIn(seventh), dir, "team_web-7_" + seventh},
		{crashIn(static), dir, "bank_etcd-n1_" + static},
		{crashIn(absent), dir, ""},
		{crashIn(twice), dir, ""},
		{unverified, dir, ""},
		{&spool.Meta{Cgroup: "0::/\n", Verified: true}, dir, ""},
		{crashIn(seventh), dir + "/missing", ""},
	} {
		if got := logDirOf(c.meta, c.dir); got != c.want {
			t.Errorf("the crash %+v has the log directory %q, want %q", c.meta, got, c.want)
		}
	}
}

func BenchmarkLogDirOf250Pods(b *testing.B) {
	dir := newPodLogs(b)
	for m := crashIn(podPrefix + "000000000007"); b.Loop(); {
		if logDirOf(m, dir) == "" {
			b.Fatal("no log directory is found, want one")
		}
	}
}
