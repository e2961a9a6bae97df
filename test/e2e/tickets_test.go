// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// ticket is a common death of a container. Its manifest and its workload have its name.
type ticket struct {
	name string
	// quick is true if each run of make e2e tests it; see loadTicketImages.
	quick bool
	// title is a part of the second line of info, and why are parts of its first five lines.
	title string
	why   []string
}

const migrationFailed = `migration 0042 failed: column "sku" already exists`

var tickets = []ticket{
	{"exit-zero", false, "exit code 0", []string{"invalid address"}},
	{"spring-start", false, "IllegalArgumentException", []string{"Could not resolve placeholder 'orders.queue'"}},
	{"worker-oom", false, "worker out of memory", nil},
	{"node-reset", false, "", []string{"read ECONNRESET"}},
	{"worker-boot", false, "ModuleNotFoundError", []string{"api.py:3", "billing_plugin"}},
	{"nginx-nonroot", true, "exit code 1: permission denied", []string{`mkdir() "/var/lib/nginx/body" failed`}},
	{"liveness", false, "liveness probe failed", []string{"coredump.example.io/snapshot: app,unready"}},
	{"probe-graceful", false, "liveness probe failed", []string{"404"}},
	{"liveness-snapshot", false, "liveness probe failed", []string{"unpack_state (api.py"}},
	{"pay", true, "exit code 1: missing setting", []string{"DATABASE_URL is not set"}},
	{"cart-db", false, "exit code 1: connection refused", []string{"cannot connect to postgres: connect ECONNREFUSED"}},
	{"cart-dbthrow", false, "", []string{"connect ECONNREFUSED"}},
	{"catalog-env", true, "in load_settings", []string{"KeyError: 'DATABASE_URL'"}},
	{"checkout-live", false, "liveness probe failed", []string{"no heartbeat"}},
	{"catalog-init", true, "init container migrate", []string{migrationFailed}},
	{"job-migrate", true, "exit code 1", []string{migrationFailed}},
	{"job-report", false, "ZeroDivisionError", []string{"division by zero"}},
}

func TestTicketsAreExplainedAfterTheirPodsAreDeleted(t *testing.T) {
	f := &shared
	all := f.loadTicketImages(t)
	f.deploy(t, pipeWithExits.with("--capture-exit-logs"))
	ns := f.namespace(t, "tickets")
	user := f.user(t, ns)
	var tests errgroup.Group
	tests.SetLimit(corpusPods) // with more pods, a busy kubelet sends the Events of probes too late
	run := func(name string, test func(*testing.T)) {
		tests.Go(func() error {
			t.Run(name, test)
			return nil
		})
	}
	for _, ticket := range tickets {
		if all || ticket.quick {
			run(ticket.name, func(t *testing.T) { f.testTicket(t, user, ns, ticket) })
		}
	}
	run("opted-out", func(t *testing.T) { f.testOptedOutTicket(t, ns) })
	if all { // its worker ends itself, so it has no record
		run("sync-timeout", func(t *testing.T) {
			f.admin(t, "create", "-n", ns, "-f", ticketFiles+"sync-timeout.yaml")
			f.awaitFirstLines(t, f.cluster.Admin, ns, "sync-timeout", "end of the log", "WORKER TIMEOUT")
		})
	}
	required.NoError(t, tests.Wait())
}

// testOptedOutTicket checks that info explains a crash without a record, from its pod and its log.
func (f *fixture) testOptedOutTicket(t *testing.T, ns string) {
	const failOnce = "[ -e /dev/shm/ran ] && exec sleep 1000; : >/dev/shm/ran; nginx -e stderr -c /none"
	pod := crashing(ns, "opted-out", "/bin/sh", "-c", failOnce)
	pod.Annotations = map[string]string{"coredump.example.io/capture": "disabled"}
	pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	pod.Spec.TerminationGracePeriodSeconds = new(int64(1))
	pod.Spec.Containers[0].Image = "registry.example.com/reports-base:1"
	f.create(t, pipe, pod)
	f.admin(t, "wait", "-n", ns, "pod/"+pod.Name, "--timeout="+waitTimeout.String(),
		"--for=jsonpath={.status.containerStatuses[0].restartCount}=1")
	f.awaitFirstLines(t, f.cluster.Admin, ns, pod.Name, "exit code 1", `open() "/none" failed`)
}

// awaitFirstLines waits until info has a title in its second line, and texts in its first five. On
// a busy machine, info can stop waiting for the log.
func (f *fixture) awaitFirstLines(t *testing.T, user, ns, name, title string, texts ...string) {
	t.Helper()
	await(t, func(context.Context) error {
		// The exit code is 4 without a record. The last attempt also gets its output.
		out, _ := f.pluginCommand(t.Context(), user, "info", name, "-n", ns).CombinedOutput()
		lines := strings.Split(string(out), "\n")
		first := strings.Join(lines[:min(len(lines), infoLines)], "\n")
		missing := func(text string) bool { return !strings.Contains(first, text) }
		if len(lines) < 2 || !strings.Contains(lines[1], title) || slices.ContainsFunc(texts, missing) {
			return fmt.Errorf("info %s must begin with %q and %q:\n%s", name, title, texts, out)
		}
		t.Logf("\n%s", first)
		return nil
	})
}

// testTicket deletes the workload of a ticket after its first crash, and checks info and logs.
func (f *fixture) testTicket(t *testing.T, user, ns string, ticket ticket) {
	manifest := ticketFiles + ticket.name + ".yaml"
	f.admin(t, "create", "--validate=false", "-n", ns, "-f", manifest)
	workload := "deployment/" + ticket.name
	if strings.HasPrefix(ticket.name, "job-") {
		workload = "job/" + ticket.name
	}
	crash := f.awaitExit(t, user, ns, workload)
	f.admin(t, "delete", "-n", ns, "-f", manifest)
	pods := f.client(t).CoreV1().Pods(ns)
	await(t, func(ctx context.Context) error {
		if _, err := pods.Get(ctx, crash.Spec.PodName, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return errors.Join(err, errors.New("the pod must be deleted"))
		}
		return nil
	})

	f.awaitFirstLines(t, user, ns, crash.Name, ticket.title, ticket.why...)
	out, errs, code := f.runPlugin(t, user, "logs", crash.Name, "-n", ns)
	if ticket.quick && !strings.Contains(out, ticket.why[0]) {
		t.Errorf("logs exits with %d, and lacks %q:\n%s%s", code, ticket.why[0], out, errs)
	}
}

// awaitExit returns the first crash without a core. Some tickets run for two minutes before it.
func (f *fixture) awaitExit(t *testing.T, user, ns, workload string) v1alpha1.PodCrash {
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	var exits []v1alpha1.PodCrash
	required.NoError(t, cluster.Poll(ctx, func(ctx context.Context) error {
		var list v1alpha1.PodCrashList
		out, err := f.get(ctx, user, api+"/namespaces/"+ns+"/podcrashes?fieldSelector=status.workload%3D"+workload)
		if err == nil {
			err = json.Unmarshal(out, &list)
		}
		exits = slices.DeleteFunc(list.Items, func(c v1alpha1.PodCrash) bool { return c.Spec.Process.Exit == nil })
		if err == nil && len(exits) == 0 {
			err = fmt.Errorf("%s has no crash", workload)
		}
		return err
	}))
	return exits[len(exits)-1]
}
