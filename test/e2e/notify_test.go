// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/browser"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

const (
	serviceImage = "registry.example.com/shop/service:"
	// shopSecret is in the log, a variable, an argument and the change-cause of the services.
	shopSecret = "hunter2"
	// shopService needs: namespace, name, team, pods, tag, and the variable CACHE.
	shopService = `---
apiVersion: apps/v1
kind: Deployment
metadata:
  namespace: %[1]s
  name: %[2]s
  labels: {team: %[3]s}
  annotations: {kubernetes.io/change-cause: deploy --token=` + shopSecret + `}
spec:
  replicas: %[4]d
  strategy: {rollingUpdate: {maxSurge: 100%%}}
  selector: {matchLabels: {app: %[2]s}}
  template:
    metadata: {labels: {app: %[2]s}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: ` + serviceImage + `%[5]s
        imagePullPolicy: Never
        command: [/shop]
        args: [--password=` + shopSecret + `]
        env: [{name: CACHE, value: %[6]q}]
        resources: {requests: {memory: 16Mi}, limits: {memory: 256Mi}}
`
)

// badRollout breaks a service. All commands and the message must name its version and its change.
type badRollout struct{ name, command, channel, cause, version, change string }

var badRollouts = []badRollout{
	{"checkout", "set image deploy/checkout app=" + serviceImage + "1.1.0", "#payments",
		"Go panic: nil pointer in main.total (main.go:", "1.1.0", "image 1.0.0 → 1.1.0"},
	{"cart", "set env deploy/cart MODE=" + shopSecret, "#shop",
		"Go panic in main.configure", "1.0.0 (revision 2)", "env MODE added"},
	{"catalog", "set resources deploy/catalog --limits=memory=64Mi", "#shop",
		"out of memory", "1.0.0 (revision 2)", "memory limit 256Mi → 64Mi"},
}

func TestBadRolloutSendsOneMessageWithCauseAndChange(t *testing.T) {
	f := sideBySide(t)
	f.loadShop(t)
	ns := f.namespace(t, "notify")
	c := f.startChat(t, ns)
	f.apply(t, fmt.Sprintf(shopService, ns, "checkout", "payments", 2, "1.0.0", "")+
		fmt.Sprintf(shopService, ns, "cart", "web", 1, "1.0.0", "")+
		fmt.Sprintf(shopService, ns, "catalog", "web", 1, "1.0.0", "on")+
		fmt.Sprintf(shopService, ns, "known", "web", 1, "1.1.0", ""))
	f.storePast(t, f.awaitVersions(t, ns, "known", 1))
	f.deployNotify(t, c)
	f.admin(t, "rollout", "status", "-n", ns, "deploy", "checkout", "cart", "catalog", "--timeout=2m")
	c.AwaitSenders(t, "[", 2)

	step := stopwatch(t)
	for _, r := range badRollouts {
		f.admin(t, append(strings.Fields(r.command), "-n", ns)...)
	}
	for _, r := range badRollouts {
		message := c.Await(t, ns+"/"+r.name)
		step(message)
		expectTexts(t, "the message", message, r.channel+" New crash in "+ns+"/"+r.name+": "+r.cause, "since "+r.version+", ",
			"Changed: "+r.change+"\n", "kubectl rollout undo deployment/"+r.name+" -n "+ns)
		f.checkNames(t, ns, r, message)
	}

	restarted := badRollouts[0]
	f.admin(t, "rollout", "restart", "-n", ns, "deploy/checkout", "deploy/known")
	f.awaitVersions(t, ns, "checkout", 2)
	f.awaitVersions(t, ns, "known", 2)
	c.AwaitSenders(t, ns+"/checkout", 2)
	f.admin(t, "delete", "pods", "-n", cluster.SystemNamespace, notifyPods, "--wait=false")
	f.checkNames(t, ns, restarted, c.Await(t, ns+"/checkout"))
	c.AwaitSenders(t, ns+"/checkout", 4)

	// This last message shows that Alertmanager has handled the earlier alerts.
	other := f.namespace(t, "neighbor")
	f.apply(t, fmt.Sprintf(shopService, other, "web", "payments", 1, "1.1.0", ""))
	expectTexts(t, "the message for a team of another namespace", c.Await(t, other+"/web"), "#platform ")
	if got := c.With(" -n " + ns); len(got) != len(badRollouts) {
		t.Errorf("the chat has the messages %q, want one for each bad rollout", got)
	}
	if c.Senders(shopSecret) > 0 {
		t.Errorf("an alert contains the secret %s; the messages are %q", shopSecret, c.With(""))
	}
}

func expectTexts(t *testing.T, what, got string, texts ...string) {
	t.Helper()
	for _, want := range texts {
		if !strings.Contains(got, want) {
			t.Errorf("%s lacks %q:\n%s", what, want, got)
		}
	}
}

// checkNames checks gate, and info, the page and the ticket of the group that a message names.
func (f *fixture) checkNames(t *testing.T, ns string, r badRollout, message string) {
	t.Helper()
	group := regexp.MustCompile(`group/\S+`).FindString(message)
	for command, want := range map[string]int{
		"gate --wait=2m --timeout=2m deploy/" + r.name: 8, "info " + group: 0, "report " + group: 0, "report -o markdown " + group: 0,
	} {
		out, errs, code := f.runPlugin(t, f.cluster.Admin, append(strings.Fields(command), "-n", ns)...)
		out = browser.Page{HTML: out}.Text()
		expectTexts(t, command, out, r.version, r.change)
		if code != want || strings.Contains(out, shopSecret) != strings.HasPrefix(command, "info") {
			t.Errorf("%s exits with %d, want %d, and the secret only in info:\n%s%s", command, code, want, out, errs)
		}
	}
}

// loadShop loads the versions 1.0.0 and 1.1.0, which crashes.
func (f *fixture) loadShop(t *testing.T) {
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-o", program("service"), "./shop")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the shop: %v\n%s", err, out)
	}
	for tag, marker := range map[string]string{"1.0.0": "good", "1.1.0": "bug"} {
		files := map[string]string{"shop": program("service"), marker: "shop/main.go"}
		required.NoError(t, f.node.LoadImage(t.Context(), serviceImage+tag, image.Image{Files: files}))
	}
}

// awaitVersions waits until n versions of a Deployment have crashed, and returns the newest crash.
func (f *fixture) awaitVersions(t *testing.T, ns, name string, n int) v1alpha1.PodCrash {
	t.Helper()
	var list v1alpha1.PodCrashList
	await(t, func(ctx context.Context) error {
		list = v1alpha1.PodCrashList{}
		data, err := f.get(ctx, f.cluster.Admin, "/apis/coredump.example.io/v1alpha1/namespaces/"+ns+"/podcrashes?labelSelector=app%3D"+name)
		err = cmp.Or(err, json.Unmarshal(data, &list))
		versions := map[string]bool{}
		for _, c := range list.Items {
			versions[c.Labels["pod-template-hash"]] = true
		}
		if err == nil && len(versions) < n {
			err = fmt.Errorf("%d versions of %s have crashed, want %d", len(versions), name, n)
		}
		return err
	})
	return list.Items[0]
}

// storePast makes a crash an old loop. It stores 100 like it for each of the last ten days, and one
// for each five minutes of the last two hours.
func (f *fixture) storePast(t *testing.T, c v1alpha1.PodCrash) {
	last := c.Spec.Process.Time
	began := metav1.NewTime(last.AddDate(0, 0, -10))
	store := func(at metav1.Time, repeats *v1alpha1.CrashRepeats) {
		key := storage.Key{Namespace: c.Namespace, Pod: c.Spec.PodName, Container: c.Spec.ContainerName, ID: storage.NewID(at.Time, "past")}
		c.ObjectMeta = metav1.ObjectMeta{Namespace: c.Namespace, Name: key.Name(), Labels: c.Labels}
		c.Status.Repeats = repeats
		c.Spec.Process.Time = at
		c.Spec.Process.Exit.RecordedSince = &began
		c.Spec.PodStartTime = &began
		f.storeCrash(t, storage.CrashKey{Namespace: c.Namespace, Owner: c.Spec.NamespaceUID, ID: key.ID, PodHash: storage.HashPod(key.Pod)}, &c)
	}
	store(began, &v1alpha1.CrashRepeats{Count: 1000, LastTime: last})
	recent := &v1alpha1.CrashRepeats{}
	for ago := 115 * time.Minute; ago > 0; ago -= 5 * time.Minute {
		recent.Count++
		recent.LastTime = metav1.NewTime(last.Add(-ago))
		recent.Times = append(recent.Times, recent.LastTime)
	}
	store(metav1.NewTime(last.Add(-2*time.Hour)), recent)
}
