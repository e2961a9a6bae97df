// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/util/gcresult"
)

const unidentified = "_unknown/node-1.unknown.20261121t041500z-0123456789"

// addRecords adds records of statefulset/pay and of another pod. It returns their names, and the
// name of the group of the exit.
func (f *fixture) addRecords() map[string]string {
	ofPay := func(d *v1alpha1.CoreDump) string {
		d.Spec.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: "pay"}
		d.Spec.ContainerID = "containerd://" + d.Spec.PodName // all heap dumps seem to share a run
		return d.Name
	}
	f.EmptyPages = true
	exit := f.Exit("pay-0", time.Hour, "FATAL") // its run began five minutes earlier
	return map[string]string{
		"exit":    exit.Name,
		"group":   f.GroupOf(exit).Name,
		"heap":    ofPay(f.HeapDump("pay-0", time.Hour+time.Minute, nil)),
		"file":    ofPay(f.File("pay-0", "trace.txt", time.Hour+2*time.Minute, nil)),
		"earlier": ofPay(f.HeapDump("pay-0", 2*time.Hour, nil)),
		"old":     ofPay(f.Dump("pay-1", 20*24*time.Hour, nil)),
		"other":   f.Crash("cart", 20*24*time.Hour, clustertest.Limited).Name,
	}
}

func TestDeleteMeansAllRecordsOfAName(t *testing.T) {
	names := newFixture(t).addRecords()
	for target, selected := range map[string]string{
		names["exit"]:               "heap exit",
		"podcrash/" + names["exit"]: "heap exit",
		names["heap"]:               "heap",
		"pod/pay-0":                 "earlier file heap exit",
		"-l app=pay-0":              "earlier file heap exit",
		"sts/pay":                   "old earlier file heap exit",
		"group/" + names["group"]:   "file heap exit",
		"pod/cart":                  "other",
	} {
		var list, args string
		for key := range strings.FieldsSeq(selected) {
			list += "shop/" + names[key] + "\n"
			args += "--remove-crash=shop/" + names[key] + " "
		}
		f := newFixture(t, succeeds())
		f.addRecords()
		f.expect(0, "delete --dry-run "+target, list+"Would delete ")
		f.expectJobs()
		f.expect(0, "delete --yes "+target)
		f.expectJobs(args + "--dry-run=false")
	}
}

func TestDeleteRemovesOnlyWhatItHasShown(t *testing.T) {
	f := newFixture(t, succeeds())
	name := "shop/" + f.Dump("cart", time.Hour, nil).Name
	f.answer("n").expect(1, "delete cart")
	f.Keyboard = typing(func() { f.Dump("cart", time.Second, nil) })
	f.expect(0, "delete cart")
	f.expectOutput(name + "\nWould delete 1 record of pod cart in namespace shop, including dumps and logs. " +
		"Continue? [y/N] Done.\n")
	f.expectJobs("--remove-crash=" + name + " --dry-run=false")
}

func TestDeleteNeedsAClearTarget(t *testing.T) {
	f := newFixture(t)
	f.addRecords()
	for _, args := range [][]string{
		{}, {""}, {"-l", ""}, {"-l", " "}, {"-l", ","}, {"pod/"}, {"group/"}, {"pay"}, {"pay-0"}, {"pod/a", "pod/b"},
		{"pod/pay-0", "-l", "app=cart"}, {"_unknown/$(STORE)"}, {"-l", "app=cart", "-n", "$(STORE)"},
	} {
		f.Expect(2, nil, append([]string{"delete", "--yes"}, args...)...)
	}
}

func TestDeleteFindsNothing(t *testing.T) {
	f := newFixture(t)
	names := f.addRecords()
	f.Dump("run-x7k2p", time.Hour, nil).Spec.WorkloadName = "run"
	f.Group("run-1", "parse", 1, time.Hour).Spec.Workload = "pod/run"
	for _, target := range []string{
		"pod/pay", "pod/run", "deployment/pay", "group/pay", "-l app=none",
		strings.Replace(names["exit"], "pay-0", "pay-9", 1),
	} {
		f.expect(4, "delete --yes "+target)
	}
}

func TestDeleteFailsWithAnIncompleteList(t *testing.T) {
	for _, resource := range []string{"podcrashes", "coredumps"} {
		f := newFixture(t)
		names := f.addRecords()
		f.failures["GET "+resource] = forbidden
		f.expect(3, "delete --yes sts/pay")
		f.expect(3, "delete --yes "+names["exit"])
	}
}

func TestDeleteRefusesAnInvalidNameFromTheServer(t *testing.T) {
	f := newFixture(t)
	f.Dump("cart", time.Hour, nil).Name = "$(STORE)"
	f.expect(1, "delete --yes pod/cart", "invalid name")
}

func TestDeletePassesAnUnidentifiedDumpToGC(t *testing.T) {
	f := newFixture(t, succeeds()).answer("y")
	f.expect(0, "delete "+unidentified, unidentified+"\nWould delete")
	f.expectJobs("--remove-crash=" + unidentified + " --dry-run=false")
}

func TestDeleteRunsOneJobForEach2000Names(t *testing.T) {
	for _, test := range []struct {
		first    int32
		exitCode int
		sizes    []int
	}{{0, 0, []int{2000, 1}}, {1, 1, []int{2000, 1}}, {3, 5, []int{2000}}} {
		f := newFixture(t, exits(test.first, gcresult.Result{}), succeeds())
		model := *f.Crash("cart", time.Hour, clustertest.Limited)
		for i := range 2000 {
			model.Name = fmt.Sprintf("cart.app.20261121t041500z-%010d", i)
			f.Crashes = append(f.Crashes, model)
		}
		f.expect(test.exitCode, "delete --yes pod/cart")
		var sizes []int
		for _, job := range f.jobs {
			sizes = append(sizes, strings.Count(arguments(job), "--remove-crash="))
		}
		if !slices.Equal(sizes, test.sizes) {
			t.Errorf("after exit code %d, the Jobs have %v names, want %v", test.first, sizes, test.sizes)
		}
	}
}
