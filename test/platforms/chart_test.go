// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package platforms

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

const (
	chart    = "artifacts/helm/coredump"
	testdata = "test/platforms/testdata"
	// system selects the namespace of the chart.
	system = " --namespace=" + cluster.SystemNamespace
	// nodeHandlers selects the pods of the node handler.
	nodeHandlers = system + " --selector=app.kubernetes.io/name=coredump-nodehandler"
)

// trial returns the --set flag of the trial in docs/install/trial.md.
func trial(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/install/trial.md")
	required.NoError(t, err)
	command := regexp.MustCompile(`(?m)^helm install coredump oci://(?:.*\\\n)*.*`).Find(page)
	flags := regexp.MustCompile(`--set[ =]\S+`).FindAllString(string(command), -1)
	if len(flags) == 0 {
		t.Fatal(`docs/install/trial.md has no command "helm install coredump oci://... --set ..." for the trial`)
	}
	return strings.Join(flags, " ")
}

// install installs the chart in a new namespace, and waits until it is ready. If the test fails, it
// prints the state of the installation.
func (c *nested) install(t *testing.T, flags string) {
	t.Helper()
	t.Cleanup(func() {
		if !c.stepFailed {
			c.explainFailure(t)
		}
	})
	c.mustRun(t, "kubectl create namespace "+cluster.SystemNamespace)
	c.mustRun(t, "helm install coredump "+chart+system+" --values="+testdata+"/no-dns.yaml "+flags)
	c.awaitReady(t)
	t.Log("The chart is ready with", flags)
}

// upgrade changes values of the installation. It does not wait.
func (c *nested) upgrade(t *testing.T, flags string) {
	t.Helper()
	c.mustRun(t, "helm upgrade coredump "+chart+system+" --reuse-values "+flags)
}

// awaitReady waits for all programs. "helm --wait" would tolerate a missing node handler.
func (c *nested) awaitReady(t *testing.T) {
	t.Helper()
	timeout := " --timeout=" + waitTimeout.String()
	c.mustRun(t, "kubectl rollout status statefulset/coredump-quick-start"+system+timeout)
	c.mustRun(t, "kubectl rollout status daemonset/coredump-nodehandler"+system+timeout)
	c.mustRun(t, "kubectl wait --for=condition=Available apiservice/v1alpha1.coredump.example.io"+timeout)
}

// addVolume creates a volume on node-1 for the store of quickStart.
func (c *nested) addVolume(t *testing.T) {
	t.Helper()
	c.mustRun(t, "mkdir --mode=777 /var/store") // as provisioners of local volumes do
	c.mustRun(t, "kubectl create --filename="+testdata+"/volume.yaml")
}

// explainFailure prints the pods, the warnings and the logs of the node handlers if the test has
// failed.
func (c *nested) explainFailure(t *testing.T) {
	if !t.Failed() {
		return
	}
	for _, command := range []string{
		"kubectl get pods --all-namespaces --output=wide",
		"kubectl get events --all-namespaces --field-selector=type=Warning,reason!=MissingClusterDNS",
		"kubectl logs --prefix --tail=100" + nodeHandlers,
	} {
		out, _ := c.run(t.Context(), command) // the output contains the error
		t.Logf("$ %s\n%s", command, out)
	}
	t.Log("The logs of the nodes are in", c.dir)
}

// step runs a subtest that later steps do not depend on. Its failure prints the state at once,
// because those steps replace the node handlers.
func (c *nested) step(t *testing.T, name string, f func(*testing.T)) {
	passed := t.Run(name, func(t *testing.T) {
		t.Cleanup(func() { c.explainFailure(t) })
		f(t)
	})
	c.stepFailed = c.stepFailed || !passed
}

// prints returns a check that a command succeeds, and that its output matches all patterns.
func (c *nested) prints(command string, patterns ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		out, err := c.run(ctx, command)
		if err != nil {
			return err
		}
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(out) {
				return fmt.Errorf("the output of %q does not match %q:\n%s", command, pattern, out)
			}
		}
		return nil
	}
}

// warningsOf returns the command that prints the Warning Events of a node, one in each line.
func warningsOf(node string) string {
	return "kubectl get events --all-namespaces --no-headers --output=custom-columns=:reason,:message" +
		" --field-selector=type=Warning,involvedObject.kind=Node,involvedObject.name=" + node
}

// death is a pod of testdata/pods.yaml.
type death struct {
	pod string
	// title must match the list of crashes, which has only recorded ones.
	title string
	// info must match the output of "kubectl coredump info --all".
	info []string
}

// deaths are the right answers, in the order in which the pods die.
var deaths = []death{
	{"crash", `exit code 139`, []string{`exit code 139`}},
	{"trace", `KeyError.* total`, []string{`KeyError.* in total \(a\.py:3\)`}},
	{"typo", `cannot start: command not found`, []string{`cannot start: command not found`, `serve`}},
	{"setting", `exit code 1: missing setting`, []string{`exit code 1: missing setting`, `DATABASE_URL is not set`}},
	{"probe", `liveness probe failed`, []string{`liveness probe failed`}},
	{"leak", `out of memory`, []string{`out of memory`, `of 48 MiB after steady growth`, `Memory limit: +48\.0Mi`}},
}

// createPods creates the pods of testdata/pods.yaml in a new namespace.
func (c *nested) createPods(t *testing.T, namespace string) {
	t.Helper()
	c.mustRun(t, "kubectl create namespace "+namespace)
	c.awaitSuccess(t, "node-1", "kubectl", "get", "serviceaccount/default", "--namespace="+namespace)
	c.mustRun(t, "kubectl create --filename="+testdata+"/pods.yaml --namespace="+namespace)
}

// awaitRecords waits until the list of crashes has a line for each death that matches its title.
func (c *nested) awaitRecords(t *testing.T, namespace string, want []death) {
	t.Helper()
	var lines []string
	for _, d := range want {
		lines = append(lines, `(?m)^`+d.pod+`\.app\..*`+d.title)
	}
	await(t, "a record of each death", c.prints("kubectl coredump list --namespace="+namespace, lines...))
	t.Log("\n" + c.mustRun(t, "kubectl coredump list --namespace="+namespace))
}

// checkDeaths checks that the pods of testdata/pods.yaml get the right answers.
func (c *nested) checkDeaths(t *testing.T) {
	const namespace = "shop"
	c.createPods(t, namespace)
	c.awaitRecords(t, namespace, deaths)
	// The answers must come from the records, not from the pods.
	c.mustRun(t, "kubectl delete pods --all --grace-period=1 --namespace="+namespace)
	await(t, "the right explanations", func(ctx context.Context) error {
		var errs []error
		for _, d := range deaths {
			errs = append(errs, c.prints("kubectl coredump info --all "+d.pod+" --namespace="+namespace, d.info...)(ctx))
		}
		return errors.Join(errs...)
	})
}

// checkHelmTest checks that the test of the chart runs and passes.
func (c *nested) checkHelmTest(t *testing.T) {
	required.NoError(t, c.prints("helm test coredump --timeout="+waitTimeout.String()+system, `Phase:\s+Succeeded`)(t.Context()))
}

// checkRestart checks that a restart of node-1 leaves only the record of a pod that fails with it.
func (c *nested) checkRestart(t *testing.T) {
	c.mustRun(t, "kubectl create --filename="+testdata+"/healthy.yaml")
	c.mustRun(t, "kubectl wait --for=condition=Ready pods --all --timeout="+waitTimeout.String())
	c.startPart(t, "node-1", "again", c.socket)
	c.awaitRecords(t, "default", []death{{pod: "task", title: "exit code"}})
	for _, pod := range []string{"jvm", "npm"} {
		await(t, "the explanation of "+pod, func(ctx context.Context) error {
			if out, _ := c.run(ctx, "kubectl coredump info "+pod); !strings.Contains(out, "which is not a crash") { // its exit code is 4
				return fmt.Errorf("info prints %q, want an end with the node", out)
			}
			return nil
		})
	}
	if out := c.mustRun(t, "kubectl coredump list"); strings.Count(out, ".app.") != 1 {
		t.Errorf("the records after the restart are:\n%s\nwant only the pod task", out)
	}
}
