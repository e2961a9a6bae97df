// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

func TestMetricHasTheBytesOfTheLargestNamespaces(t *testing.T) {
	series := func(namespace string, bytes int) string {
		return fmt.Sprintf("coredump_gc_namespace_bytes{namespace=%q} %d", namespace, bytes)
	}
	e := newEnvironment(t)
	var largest []string
	other := 0
	for i := range 22 {
		size := 1000 + i
		k := e.dump(fmt.Sprintf("team-%02d/pod/main", i), 10*day, size)
		size += len(e.files()[k.Record()])
		if i < 2 {
			other += size
		} else {
			largest = append(largest, series(k.Namespace, size))
		}
	}
	all := append([]string{series("_other", other)}, largest...)
	e.dump("team-00/expired/main", 40*day, 5000)
	textfile := filepath.Join(t.TempDir(), "gc.prom")
	for _, run := range []struct{ flags, want []string }{
		{[]string{"--max-age=30d"}, all},
		{[]string{"--max-age=5d"}, all}, // postponed
		{[]string{"--max-age=5d", confirm}, []string{series("_other", 0)}},
	} {
		e.run(append(run.flags, "--metrics-textfile="+textfile)...)
		text, err := os.ReadFile(textfile)
		got := regexp.MustCompile(`(?m)^coredump_gc_namespace_bytes.*`).FindAllString(string(text), -1)
		if err != nil || !slices.Equal(got, run.want) {
			t.Errorf("gc %s exports %q (%v), want %q", run.flags, got, err, run.want)
		}
	}
}
