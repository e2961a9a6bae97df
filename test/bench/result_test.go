// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLimitsApplyToMedian(t *testing.T) {
	for limits, broken := range map[result]bool{
		{}: false, {most: 1.3}: false, {least: 1.1}: false, {most: 1.1}: true, {least: 1.3}: true,
	} {
		limits.summarize([]float64{9, 0.5, 1.2})
		if err := limits.check(); err != nil != broken {
			t.Errorf("%+v: %v, want an error: %t", limits, err, broken)
		}
	}
}

// A difference of two times can be negative.
func TestNegativeResultKeepsAnUpperLimit(t *testing.T) {
	if err := (result{most: 10, Value: -0.2}).check(); err != nil {
		t.Errorf("check returns %v, want no error", err)
	}
}

func TestLimitsOfMemoryApplyToEachRun(t *testing.T) {
	checked := 0
	for _, b := range benchmarks {
		for _, r := range b.results {
			if r.Unit != "MiB" || r.most == 0 || strings.Contains(r.name, "_fetched_") {
				continue
			}
			checked++
			for peak, broken := range map[float64]bool{r.most: false, r.most + 1: true} {
				r.summarize([]float64{1, peak, 1})
				if err := r.check(); err != nil != broken {
					t.Errorf("%s with %g MiB in one of three runs: %v, want an error: %t", r.name, peak, err, broken)
				}
			}
		}
	}
	if checked == 0 {
		t.Error("no benchmark has a limit of memory")
	}
}

func TestTableIsMarkdownAndMarksMissedLimits(t *testing.T) {
	missed := result{name: "a_vs_b", Unit: "ratio", Peer: "b | c", most: 0.45}
	missed.summarize([]float64{0.4, 0.5, 12})
	once := result{name: "a_ms", Unit: "ms"}
	once.summarize([]float64{284.2})
	var got strings.Builder
	printTable(&got, []result{missed, once})
	want := "|---|\n| `a_vs_b` | 0.50 | 0.40 to 12.0 | b \\| c | <= 0.45 **missed** |\n| `a_ms` | 284 ms |  |  |  |\n"
	if !strings.HasSuffix(got.String(), want) {
		t.Errorf("printTable prints\n%s\nwant the end\n%s", &got, want)
	}
}

func TestResultsAreWrittenByName(t *testing.T) {
	file := filepath.Join(t.TempDir(), "new", "bench.json")
	r := result{name: "upload_vs_x", Unit: "ratio", Peer: "x"}
	r.summarize([]float64{2})
	if err := write(file, []result{r}); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(file)
	want := `{
  "upload_vs_x": {
    "value": 2,
    "unit": "ratio",
    "peer": "x",
    "runs": 1,
    "min": 2,
    "max": 2
  }
}
`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func TestNameOfAClusterSelectsNoOther(t *testing.T) {
	for name, want := range map[string]int{"cluster_l": 1, "cluster_l_cronjobs": 1, "cluster_l_": 2} {
		chosen, err := choose(name)
		if err != nil || len(chosen) != want || !strings.HasPrefix(chosen[0].name, strings.TrimSuffix(name, "_")) {
			t.Errorf("choose(%q) returns %d benchmarks and %v, want %d with that name", name, len(chosen), err, want)
		}
	}
}

func TestListSelectsEachBenchmarkOnce(t *testing.T) {
	const list = "list_1k,cluster_l,list_,list_100k"
	chosen, err := choose(list)
	var got []string
	for _, b := range chosen {
		got = append(got, strings.Join(strings.Split(b.results[0].name, "_")[:2], "_"))
	}
	if want := "list_1k list_10k list_100k cluster_l"; err != nil || strings.Join(got, " ") != want {
		t.Errorf("choose(%q) returns %q and %v, want %s", list, got, err, want)
	}
	if _, err := choose("list_1k,lists"); err == nil || !strings.HasPrefix(err.Error(), "BENCH=lists: ") {
		t.Errorf("choose returns %v for an unknown name, want an error that names it", err)
	}
}
