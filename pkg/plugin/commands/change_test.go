// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/test/required"
	"example.io/coredump/test/transcript"
)

const changeSecret = "hunter2"

// badRollout returns a cluster in which 1.0.0 has run for hours, and crashes after a change.
func badRollout(t *testing.T, change func(*corev1.Container)) *incident {
	c := &incident{Cluster: clustertest.New(t, Command)}
	c.deployment = c.RollOut(3)
	pod := &c.deployment.Spec.Template
	app := &pod.Spec.Containers[0]
	app.Image = "checkout:1.0.0"
	app.Env = []corev1.EnvVar{{Name: "MODE"}}
	app.Resources.Limits = corev1.ResourceList{"memory": resource.MustParse("256Mi")}
	c.apply("good", 5*time.Hour)
	change(app)
	pod.Annotations = map[string]string{
		"org.opencontainers.image.source": "https://git.example.com/shop", "org.opencontainers.image.revision": "3f1c9a7",
	}
	c.apply("bad", 10*time.Minute)
	c.sets[1].Annotations["kubernetes.io/change-cause"] = "deploy --password=" + changeSecret
	c.crashCurrent("bad", 9*time.Minute)
	c.group = "group/" + crashgroup.Name(&c.Crashes[0])
	return c
}

func (c *incident) crashCurrent(version string, age time.Duration) {
	c.crash("checkout-"+version+"-0", version, age)
	spec := &c.Crashes[len(c.Crashes)-1].Spec
	spec.Image = c.deployment.Spec.Template.Spec.Containers[0].Image
	spec.ImageID = "checkout@sha256:0895700724dc0000"
}

// expectChange checks that gate, info and the page agree, and that only info has the change-cause.
func (c *incident) expectChange(version, summary string) {
	c.Helper()
	for _, args := range [][]string{{"gate", "checkout"}, {"info", c.group}, {"report", c.group}} {
		c.Run(args...)
		out := c.Out.String()
		for _, want := range []string{" in version " + version, summary, "https://git.example.com/shop/commit/3f1c9a7"} {
			if !strings.Contains(out, want) {
				c.Errorf("%v lacks %q:\n%.3000s%s", args, want, out, &c.Err)
			}
		}
		namesDigest := strings.Contains(out, "in sha256:") || strings.Contains(out, "in version sha256:")
		if namesDigest || strings.Contains(out, changeSecret) != (args[0] == "info") {
			c.Errorf("%v: want no digest as a name, and the change-cause only in info:\n%.3000s", args, out)
		}
	}
	c.Expect(0, []string{"kubectl rollout undo deployment/checkout -n shop --to-revision=1"}, "info", "--all", c.group)
	c.Expect(0, []string{summary}, "info", c.group, "-o", "jsonpath={.status.workload.change.summary}")
	c.Expect(0, []string{version}, "list", "--group", "-o", "wide")
	for _, args := range [][]string{{"gate", "checkout"}, {"info", c.group}, {"list", "--group"}} {
		c.Run(append(args, "-o", "json")...)
		var decoded any
		required.NoError(c, json.Unmarshal(c.Out.Bytes(), &decoded))
		if out := fmt.Sprint(decoded); !strings.Contains(out, summary) || strings.Contains(out, changeSecret) {
			c.Errorf("%v: want %q and no secret in the JSON:\n%s", args, summary, &c.Out)
		}
	}
}

func TestRolloutHasOneNameEverywhere(t *testing.T) {
	c := badRollout(t, func(app *corev1.Container) { app.Image = "checkout:1.1.0" })
	c.expectChange("1.1.0", "image 1.0.0 → 1.1.0")

	c.deployment.Spec.Template.Annotations["kubectl.kubernetes.io/restartedAt"] = "now"
	c.apply("restarted", 3*time.Minute)
	c.crashCurrent("restarted", time.Minute)
	c.expectChange("1.1.0", "image 1.0.0 → 1.1.0")
	c.Expect(8, []string{`"displayName": "1.1.0"`}, "gate", "checkout", "-o", "json")

	c = badRollout(t, func(app *corev1.Container) { app.Resources.Limits["memory"] = resource.MustParse("64Mi") })
	c.expectChange("1.0.0 (revision 2)", "memory limit 256Mi → 64Mi")

	c = badRollout(t, func(app *corev1.Container) { app.Env[0].Value = changeSecret })
	c.expectChange("1.0.0 (revision 2)", "env MODE changed")
	// The fields of release 5eb836a2 keep their values.
	c.Expect(8, []string{`"version": "1.0.0",`}, "gate", "checkout", "-o", "json")
	c.Expect(0, []string{`"name": "sha256:0895700724dc"`}, "info", c.group, "-o", "json")
}

func TestFirstCrashAfterARollbackShowsItsOwnChange(t *testing.T) {
	c := &incident{Cluster: clustertest.New(t, Command)}
	c.deployment = c.RollOut(3)
	c.rollOut("1.0.0", 5*time.Hour)
	c.rollOut("1.1.0", 3*time.Minute)
	for _, seconds := range []time.Duration{170, 160, 140} {
		c.crash("checkout-110-0", "1.1.0", seconds*time.Second)
	}
	c.rollOut("1.0.0", 2*time.Minute)
	c.rollOut("1.2.0", time.Minute)
	c.crash("checkout-120-0", "1.2.0", 50*time.Second)
	c.Expect(8, []string{"Changed in version 1.2.0: image 1.0.0 → 1.2.0"}, "gate", "checkout")
}

func TestDocumentedSessionOfGate(t *testing.T) {
	session := transcript.Owned(t)[0]
	c := badRollout(t, func(app *corev1.Container) { app.Image = "checkout:1.1.0" })
	c.Expect(8, nil, strings.Fields(session.Line)[2:]...)
	if got := strings.ReplaceAll(c.Err.String()+c.Out.String(), " --server="+c.HTTP.URL, ""); got != session.Output {
		t.Errorf("%s prints\n%swant the output in docs/rollouts.md:\n%s", session.Line, got, session.Output)
	}
}
