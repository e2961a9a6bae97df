// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// exitsImage contains a shell, etcd and gocrash.
const exitsImage = "registry.example.com/exits:1"

// death is a way in which a container ends.
type death struct {
	name, image string
	command     []string
	// cause is a pattern for the text of its only crash, or "" if it is none.
	cause string
}

func deaths(withJava bool) []death {
	python := func(code string) []string { return []string{"/usr/bin/python3", "-S", "-c", code} }
	sh := func(script string) []string { return []string{"sh", "-c", script} }
	const etcd = `mkdir -p /data/member/snap; printf '%65536s' damaged >/data/member/snap/db
		exec /etcd --data-dir=/data --listen-client-urls=$0:1 --advertise-client-urls=$0:1 --listen-peer-urls=$0:2 \
			--initial-advertise-peer-urls=$0:2 --initial-cluster=default=$0:2`
	mail := []string{"/usr/bin/python3", "-S", "/in/mail.py"}
	all := []death{
		{"go", crashImage, []string{"/gocrash"}, `^Go panic: nil pointer.* in main.checkout \(main.go:\d+\)`},
		{"python", languagesImage, mail, `^KeyError in render \(mail.py:5\)`},
		{"node", languagesImage, []string{"node", "/in/orders.js"}, `^TypeError in price \(orders.js:3\)`},
		{"rust", languagesImage, []string{"/in/panic"}, `^Rust panic.*panic.rs:9`},
		{"etcd", exitsImage, append(sh(etcd), "http://127.0.0.1"), `^Go panic in \S*newBackend`},
		{"oom", languagesImage, python("b'x' * (1 << 30)"), `^out of memory`},
		{"service", exitsImage, sh("[ -e /data/ran ] && exec sleep 1000; : >/data/ran; exit 3"), `^exit code 3$`},
		{"job-result", exitsImage, sh("exit 3"), `^exit code 3$`},
		{"result", exitsImage, sh("exit 3"), ""}, // in a terminal
		{"missing", exitsImage, []string{"missing"}, `^exit code 128: cannot start: command not found$`},
		{"job-bug", languagesImage, mail, `^KeyError in render`},
		{"core", exitsImage, sh("GOTRACEBACK=crash /gocrash; exit"), ` in main.checkout`},
		{"opted-out", crashImage, []string{"/gocrash"}, ""},
		{"scaled-term", exitsImage, sh("trap 'exit 143' TERM; echo ready; sleep 1000 & wait"), ""},
		{"scaled-interrupt", languagesImage,
			python("import _signal as s; s.signal(15, s.default_int_handler); print('ready', flush=True); s.pause()"), ""},
	}
	if withJava {
		all = append(all, death{"java", languagesImage, []string{javaDir + "/runtime/bin/java", "-cp", "/in", "Ledger"},
			`ArithmeticException in Ledger.share \(Ledger.java:4\)`})
	}
	return all
}

func TestEachDeathOfAContainerIsExplainedOnce(t *testing.T) {
	f := &shared
	programs, withJava := f.loadExitPrograms(t)
	f.deploy(t, pipe.with("--capture-exits", "--capture-exit-logs"))
	ns := f.namespace(t, "exits")
	user := f.user(t, ns)
	before := f.metrics(t)
	all := deaths(withJava)
	for _, d := range all {
		f.startDeath(t, ns, d, programs)
	}
	t.Run("passwords in logs", func(t *testing.T) { f.testPasswordsInLogs(t, programs) })
	for _, name := range []string{"scaled-term", "scaled-interrupt"} {
		await(t, func(ctx context.Context) error {
			return f.logContains(ctx, ns, name, "ready")
		})
		f.admin(t, "scale", "-n", ns, "deployment/"+name, "--replicas=0")
	}
	f.awaitDeaths(t, user, ns, all)
	f.admin(t, "wait", "-n", ns, "--for=delete", "pods", "-l", "death in (scaled-term,scaled-interrupt)", "--timeout="+waitTimeout.String())
	f.awaitPod(t, ns, "result", podEnded)
	f.awaitCount(t, before, `coredump_nodehandler_exits_total{namespace="`+ns+`",reason="exit-code",workload="deployment/service"}`, 1)
	for name, value := range f.metrics(t) {
		if strings.Contains(name, "crashes_total{") && strings.Contains(name, `"`+ns+`"`) && !strings.Contains(name, "pod/core") {
			t.Errorf("%s is %v, want no series: the alerts are only for signals", name, value)
		}
	}
	await(t, func(ctx context.Context) error { return f.event(ctx, ns, "python", "ContainerCrashed") })

	// The new node handler sees the containers again. The last death shows that it has done so.
	f.killNodeHandler(t)
	last := death{"last", crashImage, all[0].command, all[0].cause}
	f.startDeath(t, ns, last, programs)
	all = append(all, last)
	crashes := f.awaitDeaths(t, user, ns, all)
	out, err := f.pluginCommand(t.Context(), user, "list", "--group", "-o", "wide", "-n", ns).CombinedOutput()
	required.NoError(t, err)
	t.Logf("\n%s", out)
	for _, d := range all {
		own := crashes[d.name]
		switch {
		case d.cause == "" && len(own) > 0:
			t.Errorf("%s has the crash %+v, want none", d.name, own[0].Status.Summary)
		case d.cause == "":
		case len(own) != 1 || own[0].Status.Repeats != nil:
			t.Errorf("%s has %d records, the first with the repeats %v; want one crash", d.name, len(own), own[0].Status.Repeats)
		case !regexp.MustCompile(d.cause).MatchString(own[0].Status.Summary.Text):
			t.Errorf("the cause of %s is %q, want %s", d.name, own[0].Status.Summary.Text, d.cause)
		case (own[0].Spec.Process.Exit == nil) != (d.name == "core"):
			t.Errorf("%s has the exit %+v, want one unless there is a core", d.name, own[0].Spec.Process.Exit)
		case strings.Count(string(out), own[0].Workload()+" ") != 1:
			t.Errorf("list --group does not show exactly one group of %s", own[0].Workload())
		}
	}
}

// loadExitPrograms loads the images, and returns the directory of the programs for /in.
func (f *fixture) loadExitPrograms(t *testing.T) (programs string, withJava bool) {
	t.Helper()
	withJava = f.languages(t)[javaDir[1:]+"/runtime/bin/java"] != ""
	files, err := cluster.Programs(t.Context(), "sh", "sleep", "mkdir")
	required.NoError(t, err)
	files["etcd"] = filepath.Join(os.Getenv("COREDUMP_CONTROLPLANE"), "etcd")
	files["gocrash"] = program("gocrash")
	required.NoError(t, f.node.LoadImage(t.Context(), exitsImage, image.Image{Files: files}))
	programs = filepath.Join(dir, "exits")
	stacktest.Run(t, "cp", "-rT", "exits", programs)
	stacktest.Run(t, "rustc", "-o", programs+"/panic", "stacks/panic.rs")
	if withJava {
		stacktest.Run(t, stacktest.Runtimes(t, "javac")[0], "-g", programs+"/Ledger.java")
	}
	return programs, withJava
}

// startDeath creates the Job, the Deployment or the pod of a death, depending on its name.
func (f *fixture) startDeath(t *testing.T, ns string, d death, programs string) {
	t.Helper()
	pod := crashing(ns, d.name, d.command...)
	pod.Labels = map[string]string{"death": d.name}
	pod.Spec.Volumes = []corev1.Volume{
		{Name: "in", HostPath: &corev1.HostPathVolumeSource{Path: programs}},
		{Name: "data", EmptyDir: &corev1.EmptyDirVolumeSource{}},
	}
	c := &pod.Spec.Containers[0]
	c.Image = d.image
	c.VolumeMounts = []corev1.VolumeMount{{Name: "in", MountPath: "/in"}, {Name: "data", MountPath: "/data"}}
	c.Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("128Mi")}
	c.Stdin = d.name == "result"
	template := corev1.PodTemplateSpec{Labels: pod.Labels, Spec: pod.Spec}
	client := f.client(t)
	var err error
	switch kind, _, _ := strings.Cut(d.name, "-"); kind {
	case "job":
		job := &batchv1.Job{ObjectMeta: pod.ObjectMeta, Spec: batchv1.JobSpec{BackoffLimit: new(int32(0)), Template: template}}
		_, err = client.BatchV1().Jobs(ns).Create(t.Context(), job, metav1.CreateOptions{})
	case "service", "scaled":
		template.Spec.RestartPolicy = corev1.RestartPolicyAlways
		spec := appsv1.DeploymentSpec{Selector: &metav1.LabelSelector{MatchLabels: pod.Labels}, Template: template}
		_, err = client.AppsV1().Deployments(ns).Create(t.Context(), &appsv1.Deployment{ObjectMeta: pod.ObjectMeta, Spec: spec}, metav1.CreateOptions{})
	case "opted":
		pod.Annotations = map[string]string{"coredump.example.io/capture": "disabled"}
		fallthrough
	default:
		f.create(t, pipe, pod)
	}
	required.NoError(t, err)
}

// logContains returns nil if the pod of a death has logged a text.
func (f *fixture) logContains(ctx context.Context, ns, death, text string) error {
	var pods corev1.PodList
	path := "/api/v1/namespaces/" + ns + "/pods"
	out, err := f.get(ctx, f.cluster.Admin, path+"?labelSelector=death%3D"+death)
	if err == nil && json.Unmarshal(out, &pods) == nil && len(pods.Items) > 0 {
		out, err = f.get(ctx, f.cluster.Admin, path+"/"+pods.Items[0].Name+"/log")
	}
	if err == nil && !strings.HasPrefix(string(out), text) {
		err = fmt.Errorf("the pod of %s has not logged %q", death, text)
	}
	return err
}

// awaitDeaths waits until each death with a cause has a crash, and returns all crashes by death.
func (f *fixture) awaitDeaths(t *testing.T, user, ns string, all []death) (crashes map[string][]v1alpha1.PodCrash) {
	t.Helper()
	await(t, func(ctx context.Context) error {
		var list v1alpha1.PodCrashList
		out, err := f.get(ctx, user, api+"/namespaces/"+ns+"/podcrashes")
		if err == nil {
			err = json.Unmarshal(out, &list)
		}
		crashes = map[string][]v1alpha1.PodCrash{}
		for _, c := range list.Items {
			crashes[c.Labels["death"]] = append(crashes[c.Labels["death"]], c)
		}
		missing := slices.DeleteFunc(slices.Clone(all), func(d death) bool { return d.cause == "" || crashes[d.name] != nil })
		if err == nil && len(missing) > 0 {
			err = fmt.Errorf("these deaths have no crash: %q", missing)
		}
		return err
	})
	return crashes
}
