// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/client-go/tools/clientcmd"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// script is a running file of package testscript, which has its own namespace.
type script struct {
	t         *testing.T
	f         *fixture
	namespace string
	// admin and developer are kubeconfigs with that namespace as the default.
	admin, developer string
}

// commands returns the commands that scripts have in addition to those of package testscript, such
// as stdout, stderr and skip. A pattern is a regular expression.
//
//	kubectl ARG...
//		runs kubectl as the administrator. It must succeed, or fail after "!".
//	coredump ARG...
//		is the same for the plugin, as the user $DEVELOPER with the role coredump-downloader.
//	await PATTERN kubectl|coredump ARG...
//		repeats a command until its standard output matches, whatever its exit code is.
//	info NAME TITLE [TEXT...]
//		repeats "coredump info NAME" until its first line contains the title, and its output the
//		texts.
//	paste PATTERN
//		runs the text that matches in the last standard output, in a shell of the administrator.
//	steady WORKLOAD TITLE RESTARTS
//		repeats "coredump info WORKLOAD" and the overview until the only container of the namespace
//		has restarted that many more times. Each answer must have the title, and no other crash.
//		The overview can leave out the workload while it is ready.
//	record WORKLOAD
//		waits for the first crash without a core of a workload such as job/report, and sets $CRASH,
//		$POD and $GROUP to its name, its pod and its group.
//	push NAME IMAGE
//		moves the tag in an image name to one of the images in images_test.go.
//	crashes [PATTERN...]
//		waits until the namespace has one crash for each pattern, and checks that it has no other.
//		A pattern must match all of "WORKLOAD: SUMMARY". A repeat in a record counts as a crash.
//	cronjobs
//		lets the CronJobs of the namespace start their Jobs until the script ends.
//
// The conditions [cgroup2] and [kubernetes:VERSION] are true on a node with only cgroup v2, and
// with at least that version. $NAMESPACE is the namespace.
func (s *script) commands() map[string]func(*testscript.TestScript, bool, []string) {
	return map[string]func(*testscript.TestScript, bool, []string){
		"kubectl":  s.once("kubectl"),
		"coredump": s.once("coredump"),
		"await":    waiting(2, s.await),
		"info":     waiting(2, s.info),
		"paste":    waiting(1, s.paste),
		"steady":   waiting(3, s.steady),
		"record":   waiting(1, s.record),
		"push":     waiting(2, s.push),
		"crashes":  waiting(0, s.crashes),
		"cronjobs": waiting(0, s.cronJobs),
	}
}

// runScript loads the images that a script names, and runs it in a new namespace.
func (f *fixture) runScript(t *testing.T, file string) {
	content, err := os.ReadFile(file)
	required.NoError(t, err)
	f.loadImagesOf(t, string(content))
	ns := f.namespace(t, strings.TrimSuffix(filepath.Base(file), ".txtar"))
	s := &script{t, f, ns, inNamespace(t, f.cluster.Admin, ns), inNamespace(t, f.user(t, ns), ns)}
	testscript.RunT(sameTest{t}, testscript.Params{
		Files:     []string{file},
		Cmds:      s.commands(),
		Condition: s.condition,
		Setup: func(env *testscript.Env) error {
			env.Setenv("NAMESPACE", ns)
			env.Setenv("DEVELOPER", ns+"-developer")
			return nil
		},
	})
}

// sameTest lets package testscript run a script in the calling test, and not in a subtest.
type sameTest struct{ *testing.T }

func (t sameTest) Run(_ string, test func(testscript.T)) { test(t) }
func (sameTest) Parallel()                               {}
func (sameTest) Verbose() bool                           { return true }

// inNamespace returns a copy of a kubeconfig with a default namespace.
func inNamespace(t *testing.T, kubeconfig, namespace string) string {
	config, err := clientcmd.LoadFromFile(kubeconfig)
	required.NoError(t, err)
	config.Contexts[config.CurrentContext].Namespace = namespace
	file := filepath.Join(t.TempDir(), "kubeconfig")
	required.NoError(t, clientcmd.WriteToFile(*config, file))
	return file
}

func (s *script) condition(name string) (bool, error) {
	if name == "cgroup2" {
		_, err := nodeFile("/sys/fs/cgroup/cgroup.controllers")
		return err == nil, nil
	}
	least, err := version.Parse(strings.TrimPrefix(name, "kubernetes:"))
	if err != nil {
		return false, errors.New("unknown condition")
	}
	server, err := s.f.client(s.t).ServerVersion()
	if err != nil {
		return false, err
	}
	return version.MustParse(server.GitVersion).AtLeast(least), nil
}

// result is the outcome of kubectl or of the plugin.
type result struct {
	stdout, stderr string
	err            error
}

// run runs a command that begins with kubectl or coredump, among the files of the script.
func (s *script) run(ts *testscript.TestScript, args ...string) result {
	ctx, cancel := context.WithTimeout(s.t.Context(), waitTimeout)
	defer cancel()
	var cmd *exec.Cmd
	switch args[0] {
	case "kubectl":
		cmd = s.f.cluster.Command(ctx, s.admin, args[1:]...)
	case "coredump":
		cmd = s.f.pluginCommand(ctx, s.developer, args[1:]...)
	default:
		ts.Fatalf("the program is %s, want kubectl or coredump", args[0])
	}
	var stdout, stderr strings.Builder
	cmd.Env = append(cmd.Env, "PATH="+s.f.path())
	cmd.Dir = ts.MkAbs(".")
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	err := cmd.Run()
	if ctx.Err() != nil {
		ts.Fatalf("%q did not end in time:\n%s%s", args, &stdout, &stderr)
	}
	return result{stdout.String(), stderr.String(), err}
}

// show passes the output to the following commands stdout and stderr, and to the log.
func (r result) show(ts *testscript.TestScript) {
	_, _ = io.WriteString(ts.Stdout(), r.stdout)
	_, _ = io.WriteString(ts.Stderr(), r.stderr)
}

// once returns a command that runs a program.
func (s *script) once(program string) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, mustFail bool, args []string) {
		r := s.run(ts, append([]string{program}, args...)...)
		r.show(ts)
		if !mustFail {
			ts.Check(r.err)
		} else if r.err == nil {
			ts.Fatalf("the command has succeeded, want a failure")
		}
	}
}

// waiting returns a command that cannot follow "!", and needs at least n arguments.
func waiting(n int, command func(*testscript.TestScript, []string) error) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, mustFail bool, args []string) {
		if mustFail || len(args) < n {
			ts.Fatalf("want no ! and at least %d arguments", n)
		}
		ts.Check(command(ts, args))
	}
}

// poll calls check until it returns nil. Some tickets run for two minutes before they crash.
func (s *script) poll(check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*waitTimeout)
	defer cancel()
	return cluster.Poll(ctx, check)
}

// awaitOutput repeats a command until check accepts its standard output. It shows the last output.
func (s *script) awaitOutput(ts *testscript.TestScript, command []string, check func(string) error) error {
	var last result
	err := s.poll(func(context.Context) error {
		last = s.run(ts, command...)
		return check(last.stdout)
	})
	last.show(ts)
	return err
}

func (s *script) await(ts *testscript.TestScript, args []string) error {
	pattern, err := regexp.Compile("(?m)" + args[0])
	if err != nil {
		return err
	}
	return s.awaitOutput(ts, args[1:], func(out string) error {
		if !pattern.MatchString(out) {
			return fmt.Errorf("the output must match %q", args[0])
		}
		return nil
	})
}

// info repeats the command, because on a busy machine it can stop waiting for the log.
func (s *script) info(ts *testscript.TestScript, args []string) error {
	title := args[1]
	texts := args[2:]
	return s.awaitOutput(ts, []string{"coredump", "info", args[0]}, func(out string) error {
		first, _, _ := strings.Cut(out, "\n")
		lacksText := slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) })
		if first == "" || !strings.Contains(first, title) || lacksText {
			return fmt.Errorf("info must begin with the title %q, and contain the texts %q", title, texts)
		}
		return nil
	})
}

func (s *script) paste(ts *testscript.TestScript, args []string) error {
	line := regexp.MustCompile(args[0]).FindString(ts.ReadFile("stdout"))
	if line == "" {
		return fmt.Errorf("the output must match %q", args[0])
	}
	cmd := s.f.cluster.ProgramCommand(s.t.Context(), s.admin, "sh", "-c", line)
	cmd.Env = append(cmd.Env, "PATH="+s.f.path())
	cmd.Stdout = ts.Stdout()
	cmd.Stderr = ts.Stderr()
	return cmd.Run()
}

func (s *script) push(_ *testscript.TestScript, args []string) error {
	return s.f.node.ReplaceImage(s.t.Context(), args[0], images[args[1]](s.t))
}

func (s *script) cronJobs(ts *testscript.TestScript, _ []string) error {
	controller, err := s.f.cluster.StartCronJobs(s.t.Context(), s.namespace)
	if err == nil {
		ts.Defer(controller.Kill)
	}
	return err
}

func (s *script) steady(ts *testscript.TestScript, args []string) error {
	workload := args[0]
	hasOnlyTitle := func(out string) bool {
		return strings.Contains(out, workload+": "+args[1]) && !strings.Contains(out, "Another crash")
	}
	more, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	restarts := func() int {
		r := s.run(ts, "kubectl", "get", "pods", "-o", "jsonpath={..containerStatuses[0].restartCount}")
		ts.Check(r.err)
		n, err := strconv.Atoi(r.stdout)
		ts.Check(err)
		return n
	}
	last := restarts() + more
	return s.poll(func(context.Context) error {
		if r := s.run(ts, "coredump", "info", workload); !hasOnlyTitle(r.stdout) {
			ts.Fatalf("info must print the title %q, and no other crash:\n%s%s", args[1], r.stdout, r.stderr)
		}
		if r := s.run(ts, "coredump", "info"); strings.Contains(r.stdout, workload+":") && !hasOnlyTitle(r.stdout) {
			ts.Fatalf("the overview must print the title %q, and no other crash:\n%s", args[1], r.stdout)
		}
		if n := restarts(); n < last {
			return fmt.Errorf("the container has %d restarts, want %d", n, last)
		}
		return nil
	})
}

func (s *script) record(ts *testscript.TestScript, args []string) error {
	return s.poll(func(ctx context.Context) error {
		c, err := s.f.firstExit(ctx, s.developer, s.namespace, args[0])
		ts.Setenv("CRASH", c.Name)
		ts.Setenv("POD", c.Spec.PodName)
		ts.Setenv("GROUP", "group/"+c.Status.Group)
		return err
	})
}

// firstExit returns the oldest crash of a workload that has no core, or an error if there is none.
func (f *fixture) firstExit(ctx context.Context, config, namespace, workload string) (v1alpha1.PodCrash, error) {
	all, err := f.selectCrashes(ctx, config, namespace, "status.workload="+workload)
	for _, c := range slices.Backward(all) {
		if c.Spec.Process.Exit != nil {
			return c, nil
		}
	}
	return v1alpha1.PodCrash{}, errors.Join(err, fmt.Errorf("%s has no record of an exit, want one", workload))
}

func (s *script) crashes(_ *testscript.TestScript, patterns []string) error {
	err := s.poll(func(ctx context.Context) error {
		_, err := s.otherCrashes(ctx, patterns)
		return err
	})
	if err != nil {
		return err
	}
	if err := s.awaitMarker(); err != nil {
		return err
	}
	others, err := s.otherCrashes(s.t.Context(), patterns)
	if len(others) > 0 {
		return fmt.Errorf("the namespace also has the crashes %q, want only %q", others, patterns)
	}
	return err
}

// markerLabel is a label of the pods of awaitMarker.
const markerLabel = "coredump-test-marker"

// awaitMarker lets a pod fail, and waits for its record. The record shows that the node handler has
// seen the earlier exits of the namespace. It can still wait for more evidence about one.
func (s *script) awaitMarker() error {
	pod := crashing(s.namespace, "", "/gocrash")
	pod.GenerateName = "marker-"
	pod.Labels = map[string]string{markerLabel: "true"}
	pod = s.f.create(s.t, pipe, pod)
	return s.poll(func(ctx context.Context) error {
		all, err := s.f.crashes(ctx, s.developer, s.namespace, pod.Name)
		if err == nil && len(all) == 0 {
			err = fmt.Errorf("the failed pod %s has no record, want one", pod.Name)
		}
		return err
	})
}

// otherCrashes returns the crashes that remain if each pattern takes the first one that it matches.
// It returns an error if a pattern finds none.
func (s *script) otherCrashes(ctx context.Context, patterns []string) ([]string, error) {
	records, err := s.f.selectCrashes(ctx, s.developer, s.namespace, "")
	if err != nil {
		return nil, err
	}
	var all []string
	for _, c := range records {
		if c.Labels[markerLabel] == "" {
			text := c.Workload() + ": " + cmp.Or(c.Status.Summary, &v1alpha1.CrashSummary{}).Text
			all = append(all, slices.Repeat([]string{text}, int(c.Count()))...)
		}
	}
	others := slices.Clone(all)
	for _, pattern := range patterns {
		i := slices.IndexFunc(others, regexp.MustCompile("^(?:"+pattern+")$").MatchString)
		if i < 0 {
			return nil, fmt.Errorf("the namespace has the crashes %q, want %q", all, patterns)
		}
		others = slices.Delete(others, i, i+1)
	}
	return others, nil
}
