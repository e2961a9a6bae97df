// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// testStacks compares the stack traces in the records with the source code of the programs.
func testStacks(t *testing.T, m mode) {
	f := &shared
	files := f.languages(t)
	ns := f.namespace(t, string(m.mode)+"-stacks")
	f.admin(t, "label", "namespace", ns, "coredump.example.io/store-modules=enabled")
	user := f.user(t, ns)
	// stack returns a test of the stack trace of a program in languagesImage.
	stack := func(name string, check func(*testing.T, *v1alpha1.CrashSummary), command ...string) crashTest {
		pod := crashing(ns, name, command...)
		pod.Spec.Containers[0].Image = languagesImage
		pod.Spec.ShareProcessNamespace = new(true) // the first process of a namespace ignores SIGABRT
		return crashTest{name, pod, func(t *testing.T, d v1alpha1.CoreDump) {
			if s := d.Status.Summary; s == nil || len(s.Frames) == 0 {
				t.Fatalf("no stack trace: %+v\n%s", s, f.handlerLog())
			}
			check(t, d.Status.Summary)
		}}
	}
	// in checks the beginning of the text, and the functions of the crashing thread without those
	// of libraries.
	in := func(text string, names ...string) func(*testing.T, *v1alpha1.CrashSummary) {
		return func(t *testing.T, s *v1alpha1.CrashSummary) {
			if got := functions(s.Frames, names); !strings.HasPrefix(s.Text, text) || !slices.Equal(got, names) {
				t.Errorf("summary = %q, want the prefix %q and the functions %q:\n%s",
					s.Text, text, names, strings.Join(s.Trace, "\n"))
			}
		}
	}
	again := f.create(t, m, crashing(ns, "again", "/crash", "-t", "3"))
	f.checkCrashes(t, m, user, []crashTest{
		stack("threads", in("null pointer in crash_here (crash.c:", "crash_here", "crash", "thread"), "/threads", "-t", "14"),
		stack("exception", in("uncaught C++ exception in shop::Cart::total (exception.cc:", "shop::Cart::total", "shop::checkout", "main"), "/exception"),
		stack("panic", in("Rust panic: index out of bounds in panic::shop::total (panic.rs:", "panic::shop::total", "panic::shop::checkout", "panic::main"), "/panic"),
		stack("python", in("abort in total (abort.py:8), called from checkout (abort.py:12)", "total", "checkout", "<module>"), "/usr/bin/python3", "-S", "/abort.py"),
		stack("node", in("abort in total (abort.js:5), called from checkout (abort.js:9)", "total", "checkout"), "node", "/abort.js"),
		stack("stripped", func(t *testing.T, s *v1alpha1.CrashSummary) {
			if first := s.Frames[0]; first.Function != "" || first.Module != "/stripped" || first.Offset == "" || first.BuildID == "" || len(s.Frames) < 3 {
				t.Errorf("%s: want at least 3 frames, the first in /stripped with offset and build ID, but no function:\n%+v",
					s.Text, s.Frames)
			}
		}, "/stripped", "-t", "3"),
		stack("debuglink", in("null pointer in crash_here (crash.c:", "crash_here", "crash", "thread"), "/split", "-t", "14"),
		stack("noid", in("null pointer in crash_here (crash.c:", "crash_here", "crash", "thread"), "/noid", "-t", "3"),
		stack("recursion", func(t *testing.T, s *v1alpha1.CrashSummary) {
			omitted := int32(0)
			for _, frame := range s.Frames {
				omitted += frame.Omitted
			}
			if !strings.HasPrefix(s.Text, "stack overflow in depth (recursion.c:") || omitted < 10_000 || functions(s.Frames, []string{"main"}) == nil {
				t.Errorf("%s, %d frames omitted\n%s", s.Text, omitted, strings.Join(s.Trace, "\n"))
			}
		}, "/recursion"),
		{"repeated crash has the same signature", crashing(ns, "first", "/crash", "-t", "3"), func(t *testing.T, first v1alpha1.CoreDump) {
			second := f.awaitDump(t, m, user, again)
			if a, b := first.Status.Summary, second.Status.Summary; a == nil || b == nil || a.Signature == "" || a.Signature != b.Signature {
				t.Errorf("summaries %+v and %+v", a, b)
			}
		}},
	})
	t.Run("stored programs equal those in the image", func(t *testing.T) {
		dumps, err := f.dumps(t.Context(), user, ns, "exception")
		if err != nil || len(dumps) != 1 {
			t.Fatalf("%d dumps, %v", len(dumps), err)
		}
		modules := dumps[0].Status.Summary.Modules
		for _, m := range modules {
			want, err := os.ReadFile(files[strings.TrimPrefix(m.Path, "/")])
			if err != nil {
				t.Fatalf("read the original of %s: %v", m.Path, err)
			}
			await(t, func(ctx context.Context) error {
				got, err := f.get(ctx, user, api+"/namespaces/"+ns+"/coredumps/"+dumps[0].Name+"/dump?module="+m.BuildID)
				if err == nil && !bytes.Equal(got, want) {
					t.Errorf("%s has %d bytes and differs from that in the image, %d bytes", m.Path, len(got), len(want))
				}
				return err
			})
		}
		if len(modules) < 4 || modules[0].Path != "/exception" { // with libstdc++, libc and the dynamic linker
			t.Errorf("modules = %+v, want /exception and at least 3 libraries", modules)
		}
	})
	t.Run("debug opens a program without a build ID that only the image has", func(t *testing.T) {
		for _, flag := range []string{"--download=false", "--dir=" + t.TempDir()} {
			var stdout, stderr string
			await(t, func(context.Context) error { // the core can be stored before its programs
				stdout, stderr, _ = f.runPlugin(t, user, "debug", "noid", "-n", ns, flag, "--", "-batch", "-ex", "bt")
				if strings.Contains(stderr, "upload has not finished") || strings.Contains(stderr, "The debugger lacks") {
					return errors.New(stderr)
				}
				return nil
			})
			if !regexp.MustCompile(`(?s)#0 .*crash_here .*crash\.c:.* thread `).MatchString(stdout) || strings.Contains(stderr, "no file for") {
				t.Errorf("debug %s: want crash_here with its line, its callers, and no missing file:\n%s%s", flag, stderr, stdout)
			}
		}
	})
	t.Run("different bugs in the same instruction of libc", func(t *testing.T) {
		bugs := []string{"load_name", "load_name", "load_name", "load_name", "send_mail", "copy_cart", "drop_cart", "drop_mail", "check_cart", "check_mail"}
		pod := crashing(ns, "bugs", append([]string{"/bugs"}, bugs...)...)
		pod.Spec.Containers[0].Image = languagesImage
		pod.Labels = map[string]string{"dag_id": "shop", "task_id": "bugs"} // without a lasting name, its aborts would count as death tests
		before := f.metrics(t)
		created := f.create(t, m, pod)
		f.awaitCount(t, before, fmt.Sprintf(`coredump_nodehandler_suppressed_total{namespace=%q,reason="repeated"}`, ns), 1)
		var blamed []string
		for _, d := range f.awaitDumps(t, user, created, 9) {
			i := slices.IndexFunc(bugs, func(bug string) bool {
				if strings.HasPrefix(bug, "drop_") { // ends with a jump to free, so it has no line
					return strings.Contains(d.Status.Summary.Text, bug+" (bugs.c)")
				}
				return strings.Contains(d.Status.Summary.Text, bug+" (bugs.c:")
			})
			if i < 0 {
				t.Fatalf("summary = %q, want one of the functions %q in bugs.c", d.Status.Summary.Text, bugs)
			}
			blamed = append(blamed, bugs[i])
		}
		slices.Sort(blamed)
		if want := []string{"check_cart", "check_mail", "copy_cart", "drop_cart", "drop_mail", "load_name", "load_name", "load_name", "send_mail"}; !slices.Equal(blamed, want) {
			t.Errorf("dumps of %v, want %v", blamed, want)
		}
	})
	for name, command := range map[string][]string{
		"c": {"/bugs"}, "go": {"/gobugs"}, "python": {"/usr/bin/python3", "-S", "/bugs.py"}, "node": {"node", "--max-old-space-size=20", "/bugs.js"},
	} {
		t.Run("five crashes of one bug and one of another at once/"+name, func(t *testing.T) {
			pod := crashing(ns, "at-once-"+name, append(slices.Clone(command), "send_mail")...)
			pod.Spec.ShareProcessNamespace = new(true)
			pod.Spec.Containers[0].Image = languagesImage
			pod.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "GOTRACEBACK", Value: "crash"}}
			for i := range 5 {
				c := *pod.Spec.Containers[0].DeepCopy()
				c.Name = fmt.Sprintf("more-%d", i)
				c.Command = append(slices.Clone(command), "load_name")
				pod.Spec.Containers = append(pod.Spec.Containers, c)
			}
			created := f.create(t, m, pod)
			await(t, func(ctx context.Context) error {
				all, err := f.crashes(ctx, user, ns, created.Name)
				stored := map[string]int{}
				for _, c := range all {
					for _, bug := range []string{"load_name", "send_mail"} {
						if c.Status.Summary != nil && strings.Contains(c.Status.Summary.Text, bug) {
							stored[bug+" "+string(c.Status.Core.State)]++
						}
					}
				}
				if err == nil && (len(all) != 6 || stored["load_name Stored"] == 0 || stored["send_mail Stored"] != 1 || stored["load_name Stored"]+stored["load_name Missing"] != 5) {
					err = fmt.Errorf("%d crashes, want 6 with their stacks, and dumps of both bugs: %v", len(all), stored)
				}
				return err
			})
		})
	}
}

// functions returns the functions in frames that are among names.
func functions(frames []v1alpha1.CrashFrame, names []string) (found []string) {
	for _, f := range frames {
		if slices.Contains(names, f.Function) {
			found = append(found, f.Function)
		}
	}
	return found
}
