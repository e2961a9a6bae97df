// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash_test

import (
	"debug/elf"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/signature"
	"example.io/coredump/pkg/stacktrace"
)

// inLoop is the end of a stack in which a library with lines calls an executable without lines.
const inLoop = " run_loop|/src/loop.c|/app/libloop.so.1 main||/app/server"

// nullPointer returns the report of a fault with the given calls.
func nullPointer(list string) *stacktrace.Report {
	return &stacktrace.Report{
		Crash: corefile.CrashInfo{
			Class: elf.ELFCLASS64, Executable: "/app/server", Signal: 11, Threads: 1, Fault: true, HasAddress: true,
		},
		Stacks: []stacktrace.Stack{{Count: 1, Frames: calls(list)}},
	}
}

func TestCallbacksOfALibraryHaveTheirOwnGroups(t *testing.T) {
	checkApart(t, map[string]*stacktrace.Report{
		"on_order":  nullPointer("on_order||/app/server" + inLoop),
		"on_refund": nullPointer("on_refund||/app/server dispatch||/app/server" + inLoop),
		"on_lookup": nullPointer("||/opt/libgeo.so.3 on_lookup||/app/server" + inLoop),
		"run_loop":  nullPointer(inLoop),
	})
}

func TestOtherCallersOfAnExecutableKeepTheBlame(t *testing.T) {
	claimed := nullPointer("reply||/app/server command|/src/a.c|/usr/lib/libshop.so")
	frames.SetRoles(claimed, nil, regexp.MustCompile("libshop"))
	for name, r := range map[string]*stacktrace.Report{
		"module":               nullPointer("reply||/app/server command|/src/a.c|/app/tax.so"),
		"directory of modules": nullPointer("reply||/app/server command|/src/a.c|/app/modules/libtax.so"),
		"claimed library":      claimed,
		"interpreter":          nullPointer("Perl_av_pop||/usr/bin/perl command|/src/a.c|/app/libext.so"),
		"script":               nullPointer("reply||/app/server command|/src/a.c|/app/libext.so main|/app/a.py"),
		"allocator":            nullPointer("release||/app/server free||/app/server command|/src/a.c|/app/libshop.so"),
		"another library":      nullPointer("reply||/app/libgeo.so.3 command|/src/a.c|/app/libshop.so"),
		"generated code":       nullPointer("||/memfd:jit command|/src/a.c|/app/libshop.so"),
	} {
		c := recordOf(r)
		if got := crash.SummaryCause(c.Status.Summary)[0].Function; got != "command" {
			t.Errorf("%s: blames %q, want command", name, got)
		}
		if got, want := crash.GroupSignature(c), signature.Group(frames.Fourth, c); got != want {
			t.Errorf("%s: the signature is %s, want that of the fourth rule, %s", name, got, want)
		}
	}
}

// byFourthRule returns a record with the group that release 0.11.0 gives to it.
func byFourthRule(c *v1alpha1.PodCrash) *v1alpha1.PodCrash {
	c.Status.Summary.Group = &v1alpha1.CrashGroupKey{Rule: 4, Signature: signature.Group(frames.Fourth, c)}
	return c
}

// groupAfter returns the group of a crash in the image v2 that follows one in v1. If oldFrames is
// not nil, it replaces the frames of the first group, as in a history that an old gc has written.
func groupAfter(first, second *v1alpha1.PodCrash, oldFrames []v1alpha1.CrashFrame) v1alpha1.CrashGroupStatus {
	var set crashgroup.Set
	for i, c := range []*v1alpha1.PodCrash{first, second} {
		c.Spec.Image = []string{"v1", "v2"}[i]
		c.Spec.Process.Time = metav1.NewTime(time.Now().Add(time.Duration(i-1) * time.Hour))
		set.Add(c.Spec.Image, c)
	}
	counted := set.Groups()
	for _, g := range counted {
		if oldFrames != nil && g.Name == crashgroup.Name(first) {
			g.Status.Frames = oldFrames
		}
	}
	groups := crashgroup.Publish(counted)
	isSecond := func(g *v1alpha1.CrashGroup) bool { return g.Name == crashgroup.Name(second) }
	return groups[slices.IndexFunc(groups, isSecond)].Status
}

func TestKnownCallbackIsNotNewAfterTheUpgrade(t *testing.T) {
	const order = "on_order||/app/server"
	deep := order + strings.Repeat(" step||/app/server walk||/app/server", v1alpha1.MaxGroupFrames)
	for name, c := range map[string]struct {
		before, after string
		oldFrames     []v1alpha1.CrashFrame
		uncertain     bool
	}{
		"same bug":             {order, order, nil, false},
		"far from the library": {deep, deep, nil, false},
		"second bug":           {order, "on_refund||/app/server", nil, true},
		"history of an old gc": {order, order, frames.Convert(calls(inLoop)), true},
		"stripped":             {"||/app/server", "||/app/server", nil, true},
	} {
		old := byFourthRule(recordOf(nullPointer(c.before + inLoop)))
		s := groupAfter(old, recordOf(nullPointer(c.after+inLoop)), c.oldFrames)
		if len(s.Versions) != 2 || s.PastUncertain != c.uncertain {
			t.Errorf("%s: the group has %d versions, and is uncertain: %t; want 2 and %t",
				name, len(s.Versions), s.PastUncertain, c.uncertain)
		}
	}
}

func TestCallbackInheritsNothingFromABugOfTheLibrary(t *testing.T) {
	s := groupAfter(recordOf(nullPointer(inLoop)), recordOf(nullPointer("on_order||/app/server"+inLoop)), nil)
	if s.RelatedGroups != nil {
		t.Errorf("without an upgrade, the group inherits from %q, want no past", s.RelatedGroups)
	}
}

// As PID 1, abort ends with a fault. The first rule then finds the group of the null pointer, which
// releases up to 0.11.0 have stored among the earlier signatures.
func TestNewErrorInAFunctionInheritsNothingFromAnother(t *testing.T) {
	const discount = " discount|/src/pricing.cc|/app/server main|/src/pricing.cc|/app/server"
	for release, record := range map[string]*v1alpha1.PodCrash{
		"this release": recordOf(nullPointer(discount)),
		"0.11.0":       byFourthRule(recordOf(nullPointer(discount))),
	} {
		hotfix := recordOf(nullPointer("abort||/lib/libc.so.6 __cxa_throw||/lib/libstdc++.so.6" + discount))
		signature.AddEarlier(hotfix.Status.Summary.Group, crash.GroupSignature(record))
		if s := groupAfter(record, hotfix, nil); s.RelatedGroups != nil {
			t.Errorf("after a crash that %s has recorded, the group inherits from %q", release, s.RelatedGroups)
		}
	}
}

func TestKnownBugKeepsItsPastAfterTheAnnotationHelpers(t *testing.T) {
	r := nullPointer("verify|/src/a.c|/app/server ship|/src/a.c|/app/server main|/src/a.c|/app/server")
	before := recordOf(r)
	frames.SetRoles(r, regexp.MustCompile("^verify$"), nil)
	if s := groupAfter(before, recordOf(r), nil); len(s.RelatedGroups) != 1 || s.PastUncertain {
		t.Errorf("the group is %+v, want one with the past of verify", s)
	}
}
