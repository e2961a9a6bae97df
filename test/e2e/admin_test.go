// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

func TestAdminReportsTheProblemsOfItsJob(t *testing.T) {
	f := alone(t)
	const header = "DATA "

	t.Run("a tenant lacks the rights", func(t *testing.T) {
		ns := f.namespace(t, "tenant")
		f.expectAdmin(t, f.user(t, ns), "hold "+ns, 3, "apiservices")
	})
	t.Run("the documented rights suffice", func(t *testing.T) {
		f.inSystem(t, "create clusterrole gc-reader --verb=get --resource=apiservices",
			"create clusterrolebinding gc-reader --clusterrole=gc-reader --user=operator",
			"create role gc-reader --verb=get,list --resource=cronjobs,pods,pods/log",
			"create rolebinding gc-reader --role=gc-reader --user=operator")
		defer f.inSystem(t, "delete clusterroles,clusterrolebindings,roles,rolebindings gc-reader gc-runner --ignore-not-found")
		operator, err := f.cluster.Kubeconfig("operator")
		required.NoError(t, err)
		f.expectAdmin(t, operator, "list", 3, "create")
		f.inSystem(t, "create role gc-runner --verb=create,delete --resource=jobs",
			"create rolebinding gc-runner --role=gc-runner --user=operator")
		f.expectAdmin(t, operator, "list", 0, header)
		f.awaitNoJobOf(t, "list")
	})
	t.Run("a sidecar keeps the pod running", func(t *testing.T) {
		f.load(t, shellImage)
		f.changeGCPod(t, func(pod *corev1.PodSpec) {
			pod.TerminationGracePeriodSeconds = new(int64(1))
			pod.Containers = slices.Insert(pod.Containers, 0,
				corev1.Container{Name: "proxy", Image: shellImage, Command: []string{"sleep", "3600"}})
		})
		f.expectAdmin(t, f.cluster.Admin, "list", 0, header)
		f.awaitNoJobOf(t, "list")
		f.expectAdmin(t, f.cluster.Admin, "hold no-such-name", 1, "no-such-name")
		f.inSystem(t, "delete jobs --all")
	})

	registry := httptest.NewServer(http.NotFoundHandler())
	defer registry.Close()
	missing := registry.Listener.Addr().String() + "/gc:1"
	f.changeGCPod(t, func(pod *corev1.PodSpec) { pod.Containers[0].Image = missing })
	// startHold returns when the plugin has printed why its pod cannot start.
	startHold := func(t *testing.T) (s *shell, job string) {
		s = newShell(t, t.TempDir(), f.path())
		s.run(t, "trap : INT; export KUBECONFIG="+f.cluster.Admin)
		s.start(t, `sh -c 'echo "pid $$"; exec kubectl coredump admin hold default'`)
		s.awaitText(t, missing, 1)
		return s, regexp.MustCompile(`coredump-gc-hold-\w+`).FindString(s.screen.String())
	}
	for _, c := range []struct {
		name       string
		end        func(t *testing.T, s *shell, job string)
		code, text string
	}{
		{"Ctrl-C", func(t *testing.T, s *shell, _ string) { s.typeKeys(t, "\x03") }, "130", "Deleted job/"},
		{"SIGTERM", func(t *testing.T, s *shell, _ string) {
			var pid int
			_, err := fmt.Sscanf(s.screen.String(), "\x1epid %d", &pid)
			required.NoError(t, err)
			required.NoError(t, syscall.Kill(pid, syscall.SIGTERM))
		}, "130", "Deleted job/"},
		{"the Job is deleted", func(t *testing.T, _ *shell, job string) { f.inSystem(t, "delete job "+job) }, "5", "deleted"},
	} {
		t.Run("the image is missing, and then "+c.name, func(t *testing.T) {
			s, job := startHold(t)
			c.end(t, s, job)
			out := s.end(t)
			t.Log("\n" + out)
			if code := strings.TrimSpace(s.run(t, "echo $?")); code != c.code || !strings.Contains(out, c.text) {
				t.Errorf("admin hold exits with %s, want %s and %q", code, c.code, c.text)
			}
			f.awaitNoJobOf(t, "hold")
		})
	}
}

// expectAdmin runs a command of "kubectl coredump admin" without a terminal. It checks the exit
// code, and that the output contains all texts. Spaces separate the arguments.
func (f *fixture) expectAdmin(t *testing.T, config, command string, code int, texts ...string) {
	t.Helper()
	stdout, stderr, got := f.runPlugin(t, config, strings.Fields("admin "+command)...)
	out := stdout + stderr
	t.Logf("admin %s:\n%s", command, out)
	if got != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		t.Errorf("admin %s exits with %d, want %d and %q", command, got, code, texts)
	}
}

// awaitNoJobOf waits until the Jobs of a command of admin are gone, with their pods.
func (f *fixture) awaitNoJobOf(t *testing.T, command string) {
	t.Helper()
	await(t, func(context.Context) error {
		left := f.admin(t, "get", "jobs,pods", "-n", cluster.SystemNamespace, "-o=name")
		if strings.Contains(left, "/coredump-gc-"+command+"-") {
			return fmt.Errorf("these objects exist, want none of admin %s:\n%s", command, left)
		}
		return nil
	})
}

// changeGCPod changes the pod in the CronJob of gc until the test ends.
func (f *fixture) changeGCPod(t *testing.T, change func(*corev1.PodSpec)) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	cronJobs := f.client(t).BatchV1().CronJobs(cluster.SystemNamespace)
	original, err := cronJobs.Get(ctx, "coredump-gc", metav1.GetOptions{})
	required.NoError(t, err)
	original.ResourceVersion = "" // so that it can replace the changed object
	changed := original.DeepCopy()
	change(&changed.Spec.JobTemplate.Spec.Template.Spec)
	_, err = cronJobs.Update(ctx, changed, metav1.UpdateOptions{})
	required.NoError(t, err)
	t.Cleanup(func() {
		_, err := cronJobs.Update(ctx, original, metav1.UpdateOptions{})
		required.NoError(t, err)
	})
}
