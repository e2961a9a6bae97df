// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// lateImage is shellImage with /crash.
const lateImage = "registry.example.com/late:1"

// lateWorkload is a Deployment with a name and a script, and its Service. A pod that works gets
// ready.
const lateWorkload = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: ` + lateImage + `
        command: [sh, -c, 'sleep 4; %[2]s']
        resources: {limits: {memory: 32Mi}}
        readinessProbe: {exec: {command: [sh, -c, 'test -e /dev/shm/ready']}, timeoutSeconds: 10}
---
apiVersion: v1
kind: Service
metadata: {name: %[1]s}
spec: {selector: {app: %[1]s}, ports: [{port: 5432}]}
`

// lateClient is a script that fails to reach the Service db.
const lateClient = `echo "FATAL dial tcp db:5432: connect: connection refused"; exit 1`

// lateClaims matches the cause, the link, the core and the advice in the output of info.
var lateClaims = regexp.MustCompile(`(?m)\A[^,\n]*|^Behind it, \S+|^(core:|Changed in|To return|To debug|To see why|Next step|Could not).*`)

// lateCore matches the claims about a core that is stored or on its way, and captures its name.
var lateCore = regexp.MustCompile(`(?:core: not uploaded yet.*\n)?To debug it, run kubectl coredump debug (\S+)`)

// A user asks twice after each of ten restarts, from the fourth on.
func TestLateQuestionsGetTheSameAnswer(t *testing.T) {
	if os.Getenv("COREDUMP_LATE") == "" {
		t.Skip("SKIPPED, NOT PASSED: the late questions need minutes, and run only with COREDUMP_LATE=1")
	}
	f := collectSideBySide(t)
	content := buildShell(t)
	content.Files["crash"] = program("crash")
	required.NoError(t, f.node.LoadImage(t.Context(), lateImage, content))
	for name, test := range map[string]struct{ script, want string }{
		"fault":   {"exec /crash", "To debug it"},
		"shell":   {`sh -c "kill -SEGV \$$$$"; exit $?`, "To debug it"},
		"memory":  {"exec /grow leak", "out of memory"},
		"rollout": {`[ "$MODE" ] && echo FATAL unknown mode && exit 1; : >/dev/shm/ready; exec sleep 9999`, "--to-revision=1"},
		"outage":  {lateClient, "Behind it, deployment/db"},
		"group":   {lateClient, "Behind it, deployment/db"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ns := f.namespace(t, "late-"+name)
			f.apply(t, fmt.Sprintf(lateWorkload, "app", test.script), "-n", ns)
			switch name {
			case "rollout":
				f.admin(t, "rollout", "status", "-n", ns, "deployment/app")
				f.admin(t, "set", "env", "-n", ns, "deployment/app", "MODE=lvie")
			case "outage", "group":
				f.apply(t, fmt.Sprintf(lateWorkload, "db", "echo FATAL No space left on device; exit 1"), "-n", ns)
			}
			var first string
			for i := range 20 {
				restarts := f.awaitRestartsOfApp(t, ns, 4+i/2)
				newest := f.newestCore(t, ns)
				target := "deployment/app"
				if name == "group" {
					target = "group/" + f.groupOfApp(t, ns)
				}
				out, errs, _ := f.runPlugin(t, f.cluster.Admin, "info", target, "-n", ns)
				claims := strings.Join(lateClaims.FindAllString(out, -1), "\n")
				if core := lateCore.FindStringSubmatch(claims); name == "shell" && core != nil {
					// The stack of a shell does not show its script, so a node cannot recognize a
					// repeat. It keeps ten cores, and the answer must follow the newest one.
					if t.Logf("after %d restarts, the core is %s", restarts, core[1]); core[1] < newest {
						t.Errorf("info offers the core %s, want %s or a later one", core[1], newest)
					}
					claims = lateCore.ReplaceAllString(claims, "To debug it")
				}
				if first = cmp.Or(first, claims); claims != first || !strings.Contains(claims, test.want) {
					t.Errorf("after %d restarts, info prints\n%s%s\nwant %q, and as before:\n%s", restarts, errs, out, test.want, first)
				} else if i == 0 || i == 19 {
					t.Logf("after %d restarts:\n%s%s", restarts, errs, out)
				}
			}
		})
	}
	t.Run("new-core", f.askAfterANewCore)
	t.Run("evictions", f.askBetweenEvictions)
	for name, d := range lateDumps() {
		t.Run(name, func(t *testing.T) { f.askAboutDumps(t, name, d) })
	}
}

// askAfterANewCore lets an old loop keep another core, as it does in each hour. The repeats after
// that core wait on the node.
func (f *fixture) askAfterANewCore(t *testing.T) {
	t.Parallel()
	const limit = "coredump.example.io/max-per-hour="
	ns := f.namespace(t, "late-new-core")
	f.admin(t, "label", "namespace", ns, limit+"1")
	f.apply(t, fmt.Sprintf(lateWorkload, "app", "exec /crash"), "-n", ns)
	restarts := f.awaitRestartsOfApp(t, ns, 8)
	old := f.newestCore(t, ns)
	f.admin(t, "label", "--overwrite", "namespace", ns, limit+"2")
	for i := range 20 {
		f.awaitRestartsOfApp(t, ns, restarts+1+i/2)
		f.expectCause(t, ns, "deployment/app: null pointer in crash_here", i == 19)
	}
	if f.newestCore(t, ns) == old {
		t.Errorf("the newest core is still %q, want another one after the higher limit", old)
	}
}

// askBetweenEvictions asks from the second to the fifth eviction, also while the next pod is ready.
func (f *fixture) askBetweenEvictions(t *testing.T) {
	t.Parallel()
	ns := f.namespace(t, "late-evictions")
	manifest := strings.Replace(fmt.Sprintf(lateWorkload, "app", ": >/dev/shm/ready; printf %2000000s x >/data/litter; exec sleep 9999"),
		"        resources:", "        volumeMounts: [{name: data, mountPath: /data}]\n        resources:", 1)
	manifest = strings.Replace(manifest, "      containers:", "      volumes: [{name: data, emptyDir: {sizeLimit: 1Mi}}]\n      containers:", 1)
	f.apply(t, manifest, "-n", ns)
	for evicted := 2; evicted <= 5; evicted++ {
		for _, ready := range []bool{false, true} {
			await(t, func(ctx context.Context) error {
				list, err := f.client(t).CoreV1().Pods(ns).List(ctx, metav1.ListOptions{})
				if err != nil {
					return err
				}
				failed := 0
				serves := false
				for _, p := range list.Items {
					if p.Status.Phase == corev1.PodFailed {
						failed++
					}
					serves = serves || len(p.Status.ContainerStatuses) > 0 && p.Status.ContainerStatuses[0].Ready
				}
				if failed < evicted || ready && !serves {
					return fmt.Errorf("%d pods have failed, and one is ready: %t; want %d and %t", failed, serves, evicted, ready)
				}
				return nil
			})
			f.expectCause(t, ns, "deployment/app: [^\n]*evicted", evicted == 5)
		}
	}
}

// expectCause checks that the overview and the answer about deployment/app begin with a cause, and
// print no warning.
func (f *fixture) expectCause(t *testing.T, namespace, cause string, log bool) {
	for name, beginning := range map[string]string{"": `1 of 1 workload .*\n\n`, "deployment/app": ""} {
		out, errs, _ := f.runPlugin(t, f.cluster.Admin, strings.Fields("info "+name+" -n "+namespace)...)
		if !regexp.MustCompile(`\A`+beginning+cause).MatchString(out) || errs != "" {
			t.Errorf("info %s prints\n%s%s\nwant no warning, and first %q", name, errs, out, beginning+cause)
		} else if log {
			t.Logf("info %s:\n%s", name, out)
		}
	}
}

// groupOfApp returns the crash group of the newest crash of deployment/app.
func (f *fixture) groupOfApp(t *testing.T, namespace string) string {
	crashes, err := f.selectCrashes(t.Context(), f.cluster.Admin, namespace, "")
	required.NoError(t, err)
	i := slices.IndexFunc(crashes, func(c v1alpha1.PodCrash) bool {
		return c.Status.Workload == "deployment/app" && c.Spec.Process.HasGroup()
	})
	if i < 0 {
		t.Fatal("deployment/app has no record, want one after its restarts")
	}
	return crashes[i].Status.Group
}

// newestCore returns the name of the newest stored core of the pod in a namespace, or "".
func (f *fixture) newestCore(t *testing.T, namespace string) (name string) {
	crashes, err := f.selectCrashes(t.Context(), f.cluster.Admin, namespace, "")
	required.NoError(t, err)
	for _, c := range crashes {
		if c.Status.Core.State == v1alpha1.CoreStored {
			name = max(name, c.Name)
		}
	}
	return name
}

// awaitRestartsOfApp waits until a pod of deployment/app has at least n restarts, and returns their
// number.
func (f *fixture) awaitRestartsOfApp(t *testing.T, namespace string, n int) (restarts int) {
	pods := f.client(t).CoreV1().Pods(namespace)
	ctx, cancel := context.WithTimeout(t.Context(), 3*waitTimeout)
	defer cancel()
	required.NoError(t, cluster.Poll(ctx, func(ctx context.Context) error {
		list, err := pods.List(ctx, metav1.ListOptions{LabelSelector: "app=app"})
		if err != nil {
			return err
		}
		for _, p := range list.Items {
			for _, c := range p.Status.ContainerStatuses {
				restarts = max(restarts, int(c.RestartCount))
			}
		}
		if restarts < n {
			return fmt.Errorf("deployment/app has %d restarts, want %d", restarts, n)
		}
		return nil
	}))
	return restarts
}
