// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"errors"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/installed"
	"example.io/coredump/pkg/util/gcresult"
)

const (
	// system is neither the default of the chart nor the namespace of the user.
	system = "dumps"
	code   = "3f9a1c2e71b04d55"
	data   = "shop/7f3f6c1e"
)

// script is what happens to one Job.
type script struct {
	// states change its pod before each list, and the last one stays. nil stands for no pod.
	states []func(*corev1.Pod)
	log    string
	// streamed replaces the log while the container runs, unless it is empty.
	streamed string
	// kubeletError replaces the log.
	kubeletError string
}

// exits returns the script of a gc that starts, logs lines, and exits with a result.
func exits(exitCode int32, result gcresult.Result, lines ...string) *script {
	return exitsWith(exitCode, string(result.Encode()), lines...)
}

func exitsWith(exitCode int32, message string, lines ...string) *script {
	end := &corev1.ContainerStateTerminated{ExitCode: exitCode, Message: message, FinishedAt: metav1.NewTime(clustertest.Now)}
	return &script{
		states: []func(*corev1.Pod){nil, waiting("ContainerCreating", ""), running, state(corev1.ContainerState{Terminated: end})},
		log:    cli.Enclose("", strings.Join(lines, "\n"), "\n"),
	}
}

func succeeds() *script { return exits(0, gcresult.Result{Message: "Done."}) }

// proposes returns the script of a dry run with something to confirm.
func proposes(code string) *script {
	return exits(0, gcresult.Result{Message: "Would change it.", Proceed: true, Confirm: code}, "the plan")
}

// state sets the state of gc's container. A sidecar runs all the time.
func state(s corev1.ContainerState) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		sidecar := corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "proxy", State: sidecar, Ready: true}, {Name: "gc", State: s}}
	}
}

var running = state(corev1.ContainerState{Running: &corev1.ContainerStateRunning{}})

func waiting(reason, message string) func(*corev1.Pod) {
	return state(corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}})
}

// fixture is an installation with a suspended CronJob. Each new Job follows the next script.
type fixture struct {
	*clustertest.Cluster
	cronJob *batchv1.CronJob
	scripts []*script
	jobs    []*batchv1.Job
	// deleted contains the Jobs that were deleted with their pods.
	deleted []string
	// others returns the further pods of gc.
	others func() []corev1.Pod
	// failures contains errors by the method and the resource, such as "POST jobs".
	failures map[string]error
	// onCreate is called before the response to a new Job.
	onCreate func()
}

func newFixture(t *testing.T, scripts ...*script) *fixture {
	f := &fixture{scripts: scripts, failures: map[string]error{}, others: func() []corev1.Pod { return nil }, onCreate: func() {}}
	f.Cluster = clustertest.New(t, func(a *cli.App) *cobra.Command {
		cmd := Command(a)
		cmd.SilenceUsage, cmd.SilenceErrors = true, true
		a.Config.AddFlags(cmd.PersistentFlags())
		return cmd
	})
	f.Serve = f.serve
	f.cronJob = &batchv1.CronJob{Name: "renamed", UID: "cron", Labels: map[string]string{installed.ProgramLabel: installed.GC}}
	f.cronJob.Spec.Suspend = new(true)
	template := &f.cronJob.Spec.JobTemplate
	template.Labels = map[string]string{"team": "ops"}
	template.Spec.TTLSecondsAfterFinished = new(int32(86400))
	template.Spec.Template.Spec.Containers = []corev1.Container{{Name: "proxy"}, {Name: "gc", Args: []string{"--store=$(STORE)"}}}
	f.Apps = map[string]any{"cronjobs": []*batchv1.CronJob{{Name: "backup"}, f.cronJob}}
	return f
}

// answer sets a terminal on which the user types a line.
func (f *fixture) answer(line string) *fixture {
	f.Keyboard = strings.NewReader(line + "\n")
	return f
}

// typing is a terminal that calls a function before the user answers with yes.
type typing func()

func (before typing) Read(p []byte) (int, error) {
	before()
	return copy(p, "y\n"), nil
}

var systemPath = regexp.MustCompile(`/namespaces/` + system + `/(jobs|pods)`)

func (f *fixture) serve(w http.ResponseWriter, r *http.Request) bool {
	name := path.Base(r.URL.Path)
	request := r.Method + " " + name
	if m := systemPath.FindStringSubmatch(r.URL.Path); m != nil && name != "log" {
		request = r.Method + " " + m[1]
	}
	if err := f.failures[request]; err != nil {
		clustertest.Refuse(w, err)
		return true
	}
	switch {
	case name == installed.APIServiceName:
		var service installed.APIService
		service.Spec.Service.Namespace = system
		clustertest.Reply(w, service)
	case name == "namespaces":
		clustertest.Reply(w, corev1.NamespaceList{Items: []corev1.Namespace{{Name: "shop", UID: "7f3f6c1e"}, {Name: "bank", UID: "$(id)"}}})
	case !systemPath.MatchString(r.URL.Path):
		return false
	case request == "POST jobs":
		f.createJob(w, r)
	case request == "GET jobs" && !slices.Contains(f.deleted, name):
		clustertest.Reply(w, f.jobs[len(f.jobs)-1])
	case request == "GET jobs":
		clustertest.Refuse(w, apierrors.NewNotFound(batchv1.Resource("jobs"), name))
	case request == "DELETE jobs":
		var o metav1.DeleteOptions
		if clustertest.Decode(r, &o); o.PropagationPolicy != nil && *o.PropagationPolicy != metav1.DeletePropagationOrphan {
			f.deleted = append(f.deleted, name)
		}
		clustertest.Reply(w, &metav1.Status{Status: metav1.StatusSuccess})
	case request == "GET pods":
		clustertest.Reply(w, corev1.PodList{Items: f.listPods(r.FormValue("labelSelector"))})
	case request == "GET log":
		f.serveLog(w, r)
	}
	return true
}

func (f *fixture) createJob(w http.ResponseWriter, r *http.Request) {
	job := &batchv1.Job{}
	clustertest.Decode(r, job)
	if len(f.jobs) == len(f.scripts) {
		f.Errorf("the plugin creates a Job with %q, want only %d Jobs", arguments(job), len(f.jobs))
		clustertest.Refuse(w, forbidden)
		return
	}
	job.UID = types.UID(job.Name)
	job.CreationTimestamp = metav1.NewTime(clustertest.Now)
	f.jobs = append(f.jobs, job)
	f.onCreate()
	clustertest.Reply(w, job)
}

func (f *fixture) listPods(selector string) []corev1.Pod {
	if selector == installed.ProgramLabel+"="+installed.GC {
		return f.others()
	}
	job, s := f.jobs[len(f.jobs)-1], f.scripts[len(f.jobs)-1]
	change := s.states[0]
	if len(s.states) > 1 {
		s.states = s.states[1:]
	}
	if change == nil || selector != "job-name="+job.Name {
		return nil
	}
	pod := podOf(job.Name)
	pod.Spec = job.Spec.Template.Spec
	change(&pod)
	return []corev1.Pod{pod}
}

func podOf(job string) corev1.Pod {
	return corev1.Pod{
		Namespace: system, Name: job + "-x", UID: "pod", CreationTimestamp: metav1.NewTime(clustertest.Now),
		OwnerReferences: []metav1.OwnerReference{{Kind: "Job", Name: job, Controller: new(true)}},
	}
}

func (f *fixture) serveLog(w http.ResponseWriter, r *http.Request) {
	s := f.scripts[len(f.jobs)-1]
	log := s.log
	switch {
	case r.FormValue("container") != "gc":
		log = "a line of the sidecar\n"
	case s.kubeletError != "":
		fmt.Fprint(w, s.kubeletError)
		return
	case r.FormValue("follow") == "true" && s.streamed != "":
		log = s.streamed
	}
	for line := range strings.Lines(log) {
		fmt.Fprint(w, "2026-11-21T04:20:00.123456789Z ", line)
	}
}

var forbidden = apierrors.NewForbidden(batchv1.Resource("jobs"), "", errors.New("no"))

// arguments returns the arguments that the plugin has added, without the usual --result-file.
func arguments(job *batchv1.Job) string {
	added := strings.TrimPrefix(strings.Join(job.Spec.Template.Spec.Containers[1].Args, " "), "--store=$(STORE) ")
	return strings.Replace(added, " --result-file=/dev/termination-log", "", 1)
}

// expect runs a command line, and checks its exit code and that its output contains all texts.
func (f *fixture) expect(exitCode int, command string, texts ...string) {
	f.Helper()
	f.Expect(exitCode, texts, strings.Fields(command)...)
}

// expectJobs checks the arguments of all Jobs. "deleted: " precedes those of a deleted one.
func (f *fixture) expectJobs(want ...string) {
	f.Helper()
	f.Lock()
	defer f.Unlock()
	var got []string
	for _, job := range f.jobs {
		if slices.Contains(f.deleted, job.Name) {
			got = append(got, "deleted: "+arguments(job))
		} else {
			got = append(got, arguments(job))
		}
	}
	if !slices.Equal(got, want) {
		f.Errorf("the Jobs are %q, want %q", got, want)
	}
}

func (f *fixture) expectOutput(want string) {
	f.Helper()
	if got := f.Out.String(); got != want {
		f.Errorf("the output is %q, want %q", got, want)
	}
}
