// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
)

// The pod contains the crashed image and an exact copy of the core. It is always deleted.
func TestDebugInAPod(t *testing.T) {
	const name = "coredump-debug-x1"
	c := clustertest.New(t, Command)
	content := bytes.Repeat([]byte("core"), 10_000)
	d := c.Dump("checkout", time.Hour, content)
	d.Spec.ImageID = "registry.example.io/checkout@sha256:" + strings.Repeat("0", 64)
	crashed := &corev1.Pod{Spec: corev1.PodSpec{ImagePullSecrets: []corev1.LocalObjectReference{{Name: "registry"}}}}
	crashed.UID = "uid-of-checkout"
	c.Pods["checkout"] = crashed
	var received []byte
	var debugger []string
	damage := ""
	c.Exec = func(_ context.Context, p cli.Program) (err error) {
		args := strings.Join(p.Args, " ")
		switch {
		case !strings.HasPrefix(args, "kubectl --server="+c.HTTP.URL+" exec"):
			t.Errorf("ran %s", args)
		case strings.HasSuffix(args, "cat >/coredump/core"):
			received, err = io.ReadAll(p.In)
		case strings.HasSuffix(args, "sha256sum /coredump/core"):
			fmt.Fprintf(p.Out, "%x  /coredump/core\n", sha256.Sum256(append(received, damage...)))
		default:
			debugger = p.Args
		}
		return err
	}
	for access, containers := range map[string]int{"auto": 1, "process": 2} {
		c.Deleted = nil
		c.Expect(0, nil, "debug", "checkout", "--debugger-image=gdb:1", "--image-access="+access, "--", "-batch")
		if !bytes.Equal(received, content) {
			t.Errorf("received %d bytes", len(received))
		}
		want := []string{"gdb", "-nx", "-iex", "set auto-load off", "-iex", "set osabi GNU/Linux", "-iex", "set pagination off", "-iex", loadPrinters,
			"-iex", "set sysroot @ROOT@", "-ex", python(registersScript), "-batch", "@ROOT@/app/server", "/coredump/core"}
		if i := slices.Index(debugger, "sh"); i < 0 || !slices.Equal(debugger[i+4:], want) {
			t.Errorf("the debugger is %q", debugger)
		}
		spec := c.Pods[name].Spec
		image := spec.Containers[len(spec.Containers)-1].Image
		if access == "auto" {
			image = spec.Volumes[len(spec.Volumes)-1].Image.Reference
		}
		if len(spec.Containers) != containers || image != d.Spec.ImageID || len(spec.ImagePullSecrets) != 1 ||
			spec.Affinity.NodeAffinity == nil || *spec.AutomountServiceAccountToken || !*spec.SecurityContext.RunAsNonRoot {
			t.Errorf("%s: the pod is %+v", access, spec)
		}
	}
	damage = "x"
	c.Expect(1, []string{"the copy is damaged"}, "debug", "checkout", "--debugger-image=gdb:1")
	d.Status.SHA256 = strings.Repeat("0", 64)
	c.Expect(6, nil, "debug", "checkout", "--debugger-image=gdb:1")
	if want := []string{name, name, name}; !slices.Equal(c.Deleted, want) {
		t.Errorf("deleted %v, want %v", c.Deleted, want)
	}
}

func TestUnschedulableDebugPodIsExplained(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, []byte("core"))
	c.Serve = func(http.ResponseWriter, *http.Request) bool {
		for _, pod := range c.Pods {
			pod.Status.ContainerStatuses = nil
			pod.Status.Conditions = []corev1.PodCondition{{
				Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable,
				Message: "0/3 nodes are available: 3 Insufficient memory.",
			}}
		}
		return false
	}
	c.Expect(1, []string{"not running after 100ms: Unschedulable 0/3 nodes are available: 3 Insufficient memory.", "--requests"},
		"debug", "checkout", "--debugger-image=gdb", "--wait=100ms")
	if len(c.Deleted) != 1 {
		t.Errorf("deleted %q", c.Deleted)
	}
}

// delve cannot open a core without its executable. The error is printed before a pod is created.
func TestDelveInAPodRequiresTheExecutable(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, []byte("core")).Spec.Process.Executable = ""
	c.Expect(2, []string{"--program"}, "debug", "checkout", "--debugger=delve", "--debugger-image=delve:1")
	if len(c.Pods) != 0 {
		t.Errorf("created %v", c.Pods)
	}
}

func TestRejectedResourcesOfDebugPod(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, []byte("core"))
	c.Expect(2, []string{`--limits: memory="lots" must be a quantity`}, "debug", "checkout", "--debugger-image=gdb", "--limits=memory=lots")
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, "/pods") {
			return false
		}
		clustertest.Refuse(w, apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "x", errors.New("exceeded quota: compute")))
		return true
	}
	c.Expect(3, []string{"exceeded quota: compute", "--requests and --limits"}, "debug", "checkout", "--debugger-image=gdb")
}

func TestRefusalByAPolicyNamesTheFlagForLabels(t *testing.T) {
	for status, code := range map[int]int{http.StatusForbidden: 3, http.StatusUnprocessableEntity: 1, http.StatusBadRequest: 1} {
		c := clustertest.New(t, Command)
		c.Dump("checkout", time.Hour, []byte("core"))
		c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, "/pods") {
				return false
			}
			refusal := metav1.Status{Status: metav1.StatusFailure, Code: int32(status), Message: "the label team is required"}
			clustertest.Refuse(w, &apierrors.StatusError{ErrStatus: refusal})
			return true
		}
		c.Expect(code, []string{"the label team is required", "add them with --labels"}, "debug", "checkout", "--debugger-image=gdb")
	}
}

// A Service would select a pod with the labels of the crashed one.
func TestDebugPodHasOnlyItsOwnLabelsAndThoseOfTheFlag(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, []byte("core"))
	c.Pods["checkout"] = &corev1.Pod{UID: "uid-of-checkout", Labels: d.Labels}
	c.Expect(2, []string{`--labels: Invalid value: "a b"`}, "debug", "checkout", "--debugger-image=gdb", "--labels=team=a b")
	c.Exec = func(context.Context, cli.Program) error { return errors.New("the test needs only the pod") }
	c.Expect(1, nil, "debug", "checkout", "--debugger-image=gdb", "--labels=team=shop,tier=test", "--labels=cost=42")
	want := map[string]string{"app.kubernetes.io/name": "coredump-debug", "team": "shop", "tier": "test", "cost": "42"}
	if got := c.Pods["coredump-debug-x1"].Labels; !maps.Equal(got, want) {
		t.Errorf("the pod has the labels %v, want %v", got, want)
	}
}

// refusalOfOpenShift is the shortened message of the security context constraint restricted-v2.
const refusalOfOpenShift = `unable to validate against any security context constraint: [` +
	`provider "anyuid": Forbidden: not usable by user or serviceaccount, ` +
	`provider restricted-v2: .spec.securityContext.fsGroup: Invalid value: []int64{65532}: 65532 is not an allowed group, ` +
	`provider restricted-v2: .containers[0].runAsUser: Invalid value: 65532: must be in the ranges: [1000620000, 1000629999]]`

func TestDebugPodOmitsItsIDsOnlyAfterTheirRefusal(t *testing.T) {
	const quota = "exceeded quota: compute"
	for name, test := range map[string]struct {
		refusals       []string
		attempts, code int
		want           []string
	}{
		"no refusal":            {nil, 1, 0, nil},
		"OpenShift":             {[]string{refusalOfOpenShift}, 2, 0, nil},
		"quota":                 {[]string{quota}, 1, 3, []string{quota, "--requests"}},
		"OpenShift and a quota": {[]string{refusalOfOpenShift, quota}, 2, 3, []string{quota, "--requests"}},
		"user is required":      {[]string{"runAsUser must be 1000", "runAsUser must be set"}, 2, 3, []string{"must be set"}},
	} {
		for _, access := range []string{accessImage, accessProcess} {
			t.Run(name+" "+access, func(t *testing.T) {
				c := clustertest.New(t, Command)
				c.Dump("checkout", time.Hour, []byte("core"))
				c.Exec = func(_ context.Context, p cli.Program) (err error) {
					switch args := strings.Join(p.Args, " "); {
					case strings.HasSuffix(args, "cat >"+coreFile):
						_, err = io.Copy(io.Discard, p.In)
					case strings.HasSuffix(args, "sha256sum "+coreFile):
						fmt.Fprintf(p.Out, "%x  %s\n", sha256.Sum256([]byte("core")), coreFile)
					}
					return err
				}
				attempts := 0
				c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
					if r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, "/pods") {
						return false
					}
					if attempts++; attempts > len(test.refusals) {
						return false
					}
					clustertest.Refuse(w, apierrors.NewForbidden(corev1.Resource("pods"), "x", errors.New(test.refusals[attempts-1])))
					return true
				}
				c.Expect(test.code, test.want, "debug", "checkout", "--debugger-image=gdb", "--image-access="+access)
				if attempts != test.attempts {
					t.Errorf("debug sent %d pods, want %d", attempts, test.attempts)
				}
				for _, pod := range c.Pods {
					s := pod.Spec.SecurityContext
					for _, id := range []*int64{s.RunAsUser, s.RunAsGroup, s.FSGroup} {
						if want := attempts == 1; (id != nil) != want || !*s.RunAsNonRoot {
							t.Errorf("the pod has %v, want runAsNonRoot, and IDs: %t", s, want)
						}
					}
				}
			})
		}
	}
}

func TestFailedPullOfTheDebugPodNamesThePullSecret(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, []byte("core"))
	c.Serve = func(http.ResponseWriter, *http.Request) bool {
		for _, pod := range c.Pods {
			pod.Spec.NodeName = "node-1"
			waiting := &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff"}
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Waiting: waiting}}}
		}
		return false
	}
	c.Expect(1, []string{"ImagePullBackOff", "--image-pull-secret"}, "debug", "checkout", "--debugger-image=gdb", "--wait=100ms")
}
