// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/corpus"
	"example.io/coredump/test/required"
)

const (
	// corpusImage contains the packages of hack/external/corpus, and test/corpus/scenarios in /in.
	corpusImage = "registry.example.com/corpus:1"
	// corpusRuns is the default number of crashes of each cause. It takes two to split a group.
	corpusRuns = "2"
	// corpusPods is the number of pods that run at the same time.
	corpusPods = 6
	// infoLines is the number of lines of "kubectl coredump info" that are logged.
	infoLines = 5
)

var errNoRecord = errors.New("the pod has no record")

// make e2e runs the small scenarios. make corpus sets CORPUS to a pattern for the names of others.
// CORPUS_RUNS is the number of crashes of each cause. Their stacks are in _output/corpus.jsonl.
func TestCorpusOfPackagedProgramsIsExplained(t *testing.T) {
	f := &shared
	expected, err := corpus.Load()
	required.NoError(t, err)
	pattern, all := os.LookupEnv("CORPUS")
	selected, err := regexp.Compile(pattern)
	required.NoError(t, err)
	repeats, err := strconv.Atoi(cmp.Or(os.Getenv("CORPUS_RUNS"), corpusRuns))
	if err != nil || repeats < 1 {
		t.Fatalf("CORPUS_RUNS is %q, want a positive number", os.Getenv("CORPUS_RUNS"))
	}
	if all {
		f.deploy(t, pipe.with("--capture-exits", "--max-per-namespace-per-hour=0"))
	} else {
		sideBySide(t)
	}
	f.loadCorpus(t)
	ns := f.namespace(t, "corpus")
	if all {
		f.admin(t, "label", "namespace", ns, "coredump.example.io/store-modules=enabled")
	}
	user := f.user(t, ns)
	var pods []*corev1.Pod
	for _, s := range expected.Scenarios {
		if (all || s.Small) && selected.MatchString(s.Name) {
			for _, c := range slices.Repeat(s.Causes, repeats) {
				pods = append(pods, scenarioPod(ns, fmt.Sprint("run-", len(pods)), s, c))
			}
		}
	}
	if pods == nil {
		t.Fatalf("CORPUS=%s matches no scenario in test/corpus/expected.yaml", pattern)
	}

	results := make([]corpus.Result, len(pods))
	client := f.client(t)
	var runs errgroup.Group
	runs.SetLimit(corpusPods)
	for i, pod := range pods {
		runs.Go(func() error {
			api := client.CoreV1().Pods(ns)
			_, err := api.Create(t.Context(), pod, metav1.CreateOptions{})
			if err == nil {
				results[i], err = f.awaitInfo(t.Context(), user, pod)
			}
			if err != nil {
				log, _ := api.GetLogs(pod.Name, &corev1.PodLogOptions{TailLines: new(int64(10))}).DoRaw(t.Context())
				t.Logf("get the crash of %v: %v\n%s", pod.Labels, err, log)
				results[i].Crash.Labels = pod.Labels
				if !errors.Is(err, errNoRecord) { // that is a grade
					t.Fail()
				}
			} else {
				t.Logf("%v\n%s", pod.Labels, strings.Join(results[i].Lines, "\n"))
			}
			return api.Delete(t.Context(), pod.Name, metav1.DeleteOptions{})
		})
	}
	required.NoError(t, runs.Wait())

	for i, pod := range pods {
		crashes, err := f.crashes(t.Context(), user, ns, pod.Name)
		required.NoError(t, err)
		if pod.Spec.RestartPolicy == corev1.RestartPolicyAlways { // each run can have a record
			run := results[i].Crash.Spec.ContainerID
			crashes = slices.DeleteFunc(crashes, func(c v1alpha1.PodCrash) bool { return c.Spec.ContainerID != run })
		}
		if len(crashes) > 1 && slices.ContainsFunc(crashes, func(c v1alpha1.PodCrash) bool { return c.Spec.Process.Exit != nil }) {
			t.Errorf("%v has %d crashes, want no further one for the end of its container", pod.Labels, len(crashes))
		}
	}
	if all {
		f.checkBacktraces(t, user, results)
	}
	table := expected.Grade(results)
	fmt.Print(table)
	results = slices.DeleteFunc(results, corpus.Result.Missing)
	required.NoError(t, corpus.WriteStacks(filepath.Join(f.repo, "_output", "corpus.jsonl"), results))
	if corpus.Updating() && t.Failed() {
		t.Fatal("a run with errors does not rewrite test/corpus/testdata")
	}
	testdata := filepath.Join(f.repo, "test", "corpus", "testdata")
	table.Check(t, filepath.Join(testdata, "info.txt"))
	if corpus.Updating() && all && pattern == "" && !t.Failed() {
		cores := slices.DeleteFunc(results, func(r corpus.Result) bool { return r.Crash.Spec.Process.Exit != nil })
		required.NoError(t, corpus.WriteStacks(filepath.Join(testdata, "latest.jsonl"), cores))
	}
}

// checkBacktraces opens one core of each scenario without flags, and compares its stack with that
// of info. The outputs of gdb are in _output/backtraces.
func (f *fixture) checkBacktraces(t *testing.T, config string, results []corpus.Result) {
	t.Helper()
	dir := filepath.Join(f.repo, "_output", "backtraces")
	required.NoError(t, os.MkdirAll(dir, 0o755))
	opened := map[string]bool{}
	for _, r := range results {
		c := &r.Crash
		scenario := c.Labels[corpus.ScenarioLabel]
		if c.Status.Core.State != v1alpha1.CoreStored || opened[scenario] {
			continue
		}
		opened[scenario] = true
		t.Run("debug "+scenario, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
			defer cancel()
			cmd := f.pluginCommand(ctx, config, "debug", c.Name, "-n", c.Namespace)
			cmd.Env = append(cmd.Env, "DEBUGINFOD_URLS=")
			cmd.Stdin = strings.NewReader(corpus.BacktraceCommands + "\n")
			out, err := cmd.CombinedOutput()
			file := filepath.Join(dir, scenario+".txt")
			required.NoError(t, os.WriteFile(file, out, 0o644))
			if err := errors.Join(err, corpus.CompareBacktrace(c.Status.Summary, string(out))); err != nil {
				t.Errorf("debug %s: %v; see %s", c.Name, err, file)
			}
		})
	}
}

// loadCorpus loads corpusImage. It takes a recent, stripped etcd from the control plane.
func (f *fixture) loadCorpus(t *testing.T) {
	t.Helper()
	packages := os.Getenv("COREDUMP_CORPUS")
	if packages == "" {
		required.Missing(t, "the corpus needs the packages of Debian 12")
	}
	scripts, err := filepath.Glob(filepath.Join(f.repo, "test", "corpus", "scenarios", "*"))
	required.NoError(t, err)
	files := map[string]string{"usr/local/bin/etcd": filepath.Join(os.Getenv("COREDUMP_CONTROLPLANE"), "etcd")}
	for _, path := range scripts {
		files["in/"+filepath.Base(path)] = path
	}
	required.NoError(t, f.node.LoadImage(t.Context(), corpusImage, image.Image{Files: files, Archive: packages}))
}

// scenarioPod returns a pod that crashes once. Its name must not contain the cause, because the
// graded line can contain the name.
func scenarioPod(namespace, name string, s corpus.Scenario, cause corpus.Cause) *corev1.Pod {
	pod := crashing(namespace, name, "sh", "/in/"+s.Name+".sh")
	pod.Labels = map[string]string{corpus.ScenarioLabel: s.Name, corpus.CauseLabel: cause.Name}
	pod.Spec.TerminationGracePeriodSeconds = new(int64(1))
	pod.Spec.AutomountServiceAccountToken = new(false)
	pod.Spec.Volumes = []corev1.Volume{{Name: "tmp", EmptyDir: &corev1.EmptyDirVolumeSource{}}}
	c := &pod.Spec.Containers[0]
	c.Image = corpusImage
	c.WorkingDir = "/tmp"
	c.VolumeMounts = []corev1.VolumeMount{{Name: "tmp", MountPath: "/tmp"}}
	c.Env = []corev1.EnvVar{
		{Name: "CAUSE", Value: cause.Name},
		{Name: "PATH", Value: "/in:/usr/local/bin:/usr/bin:/usr/sbin:/opt/conda/bin"},
	}
	if s.Restarts {
		pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	}
	if s.Memory != "" {
		c.Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(s.Memory)}
	}
	if !s.Root {
		id := new(int64(1000))
		c.SecurityContext = &corev1.SecurityContext{RunAsUser: id, RunAsGroup: id, ReadOnlyRootFilesystem: new(true)}
	}
	return pod
}

// awaitInfo waits for the dumps of a pod, and returns the crash that "kubectl coredump info POD"
// shows, with the first lines after its name.
func (f *fixture) awaitInfo(ctx context.Context, config string, pod *corev1.Pod) (corpus.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	var crashes []v1alpha1.PodCrash
	var unrecorded bool // in the last answer
	err := cluster.Poll(ctx, func(ctx context.Context) (err error) {
		crashes, err = f.crashes(ctx, config, pod.Namespace, pod.Name)
		if err == nil {
			unrecorded = len(crashes) == 0
		}
		pending := slices.ContainsFunc(crashes, func(c v1alpha1.PodCrash) bool { return c.Status.Core.State == v1alpha1.CorePending })
		if err == nil && (len(crashes) == 0 || pending) {
			err = errNoDump
		}
		return err
	})
	if unrecorded {
		return corpus.Result{}, errNoRecord
	}
	if err != nil {
		return corpus.Result{}, err
	}
	out, err := f.pluginCommand(ctx, config, "info", "--all", pod.Name, "-n", pod.Namespace).Output()
	lines := strings.Split(string(out), "\n")
	i := slices.IndexFunc(crashes, func(c v1alpha1.PodCrash) bool { return c.Name == lines[0] })
	if err != nil || i < 0 || len(lines) < infoLines {
		return corpus.Result{}, errors.Join(err, fmt.Errorf("info does not show a crash of the pod:\n%s", out))
	}
	return corpus.Result{Crash: crashes[i], Lines: lines[1:infoLines]}, nil
}
