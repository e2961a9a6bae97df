// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hprof

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

func TestDumpsOfRealJVMs(t *testing.T) {
	holders := map[string]string{
		"sessions": "Leaks.SERVICE.sessions (ConcurrentHashMap of Leaks$Order)",
		"recent":   "Leaks.SERVICE.recent (LinkedHashMap of Leaks$Order)",
		"sorted":   "Leaks.SERVICE.sorted (TreeMap of Leaks$Order)",
		"index":    "Leaks.SERVICE.index (ConcurrentSkipListMap of Leaks$Order)",
		"seen":     "Leaks.SERVICE.seen (Collections$SynchronizedSet of Leaks$Order)",
		"history":  "Leaks.SERVICE.history (LinkedList of Leaks$Order)",
		"export":   "Leaks.SERVICE.export (ByteArrayOutputStream)",
		"shutdown": "Leaks.SERVICE.shutdown (CompletableFuture of Leaks$Order)",
		"mailer":   "Leaks.SERVICE.mailer.workQueue (LinkedBlockingQueue of Leaks$Order)",
		"context":  "the thread-local Leaks.CONTEXT (ArrayList of Leaks$Order)",
		"full":     "a variable of Leaks.report (ArrayList of Leaks$Order)",
	}
	for version, jdk := range stacktest.JDKs(t) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			stacktest.Run(t, filepath.Join(jdk, "javac"), "-d", dir, "testdata/Leaks.java")
			fillHeap(t, jdk, dir+"/full.hprof", "Leaks", dir)
			for name, want := range holders {
				file, err := os.ReadFile(filepath.Join(dir, name+".hprof"))
				required.NoError(t, err)
				r, err := search(t.Context(), file)
				if err != nil || len(r.Variables) == 0 {
					t.Fatalf("Search(%s) = %+v, %v; want %s", name, r, err, want)
				}
				v := r.Variables[0]
				if holderText(v) != want || v.Bytes < 7<<20 || r.Incomplete || r.OutOfMemory != (name == "full") {
					t.Errorf("Search(%s) = %+v, want 7 MiB or more in %s, and OutOfMemory only for the last dump", name, r, want)
				}
			}
		})
	}
}

func TestFullHeapsWithFillersAndVirtualThreads(t *testing.T) {
	for version, jdk := range stacktest.JDKs(t) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			holders := map[string]string{"arrays": `^\d+% Full.FILES `}
			if version != "17" {
				holders["stacks"] = `^[5-8]0% the stacks of virtual threads `
				holders["variables"] = `^[5-8]0% a variable of Full.handle `
			}
			if version == "21" { // its dumps lack the variables of virtual threads
				holders["variables"] += "|^$"
			}
			dir := t.TempDir()
			stacktest.Run(t, filepath.Join(jdk, "javac"), "-d", dir, "testdata/Full.java")
			for name, want := range holders {
				dump := filepath.Join(dir, name+".hprof")
				fillHeap(t, jdk, dump, "-XX:+UseG1GC", "-Xint", "Full", name)
				file, err := os.ReadFile(dump)
				required.NoError(t, err)
				r, err := search(t.Context(), file)
				if err != nil || r.Incomplete || !regexp.MustCompile(want).MatchString(summary(r)) {
					t.Errorf("Search(%s) = %+v, %v; want a complete result that matches %q", name, r, err, want)
				}
			}
		})
	}
}

// fillHeap runs a JVM until its heap is full. Its classes are in the directory of the dump.
func fillHeap(t *testing.T, jdk, dump string, args ...string) {
	t.Helper()
	options := []string{
		"-Xmx32m", "-XX:+HeapDumpOnOutOfMemoryError", "-XX:+ExitOnOutOfMemoryError", "-XX:HeapDumpPath=" + dump, "-cp", filepath.Dir(dump),
	}
	out, _ := exec.Command(filepath.Join(jdk, "java"), append(options, args...)...).CombinedOutput() // it fails at its end
	t.Logf("%s", out)
}
