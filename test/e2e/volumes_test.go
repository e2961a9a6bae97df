// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
	"example.io/coredump/test/transcript"
)

// collected describes the records of dumps from an emptyDir, in all capture modes.
var collected = mode{mode: v1alpha1.CaptureFile, identity: v1alpha1.IdentityVerified}

// deployCollecting deploys mode pipe or file with the features of recommended, and collect-volumes.
func (f *fixture) deployCollecting(t *testing.T, m mode) {
	t.Helper()
	required.NoError(t, os.MkdirAll("/var/lib/kubelet", 0o755))
	if err := os.Symlink(filepath.Join(dir, "kubelet", "pods"), "/var/lib/kubelet/pods"); !os.IsExist(err) {
		required.NoError(t, err)
	}
	m.components = []string{"exit-logs", "collect-volumes"}
	f.deploy(t, m.with("--store-modules"))
	f.awaitReady(t)
}

// withCollectedVolume makes a pod restricted, and mounts an emptyDir that the node collects.
func withCollectedVolume(pod *corev1.Pod, path string, medium corev1.StorageMedium) *corev1.Pod {
	pod.Annotations = map[string]string{coredump.CollectVolumeAnnotation: "dumps"}
	pod.Spec.Volumes = []corev1.Volume{{Name: "dumps", EmptyDir: &corev1.EmptyDirVolumeSource{Medium: medium}}}
	pod.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "dumps", MountPath: path}}
	return distroless(pod)
}

func TestHeapDumpsOutliveTheirPods(t *testing.T) {
	f := &shared
	java := javaDir + "/runtime/bin/java"
	if f.languages(t)[java[1:]] == "" {
		required.Missing(t, "the image has no Java, which needs micromamba")
	}
	f.deployCollecting(t, pipe)
	ns := f.namedNamespace(t, shop)
	f.admin(t, "label", "namespace", ns, "--overwrite", "pod-security.kubernetes.io/enforce=restricted")
	user, stranger := inNamespace(t, f.user(t, ns), ns), f.user(t, f.namespace(t, "heaps-other"))
	newPod := func(name string, medium corev1.StorageMedium, command ...string) *corev1.Pod {
		pod := withCollectedVolume(crashing(ns, name, command...), "/dumps", medium)
		pod.Spec.Containers[0].Image = languagesImage
		pod.Spec.Containers[0].Env = []corev1.EnvVar{
			{Name: "JAVA_TOOL_OPTIONS", Value: "-XX:+HeapDumpOnOutOfMemoryError -XX:+ExitOnOutOfMemoryError -XX:HeapDumpPath=/dumps"},
			{Name: "NODE_OPTIONS", Value: "--heapsnapshot-near-heap-limit=1 --diagnostic-dir=/dumps"},
		}
		return pod
	}

	pod := newPod("", corev1.StorageMediumDefault, java, "-Xmx80m", "-cp", javaDir, "Shop")
	pod.Labels = map[string]string{"app": "orders"}
	pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	_, err := f.client(t).AppsV1().Deployments(ns).Create(t.Context(), &appsv1.Deployment{
		Name: "orders",
		Spec: appsv1.DeploymentSpec{
			Selector: &metav1.LabelSelector{MatchLabels: pod.Labels}, Template: corev1.PodTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec},
		},
	}, metav1.CreateOptions{})
	required.NoError(t, err)
	var dumps []v1alpha1.CoreDump
	await(t, func(ctx context.Context) (err error) {
		name := f.admin(t, "get", "pods", "-n", ns, "--output=jsonpath={.items[*].metadata.name}")
		if dumps, err = f.dumps(ctx, user, ns, name); err == nil && len(dumps) < 2 {
			err = fmt.Errorf("%d heap dumps, want two", len(dumps))
		}
		return err
	})
	f.admin(t, "delete", "deployment/orders", "-n", ns, "--cascade=foreground")

	once := f.create(t, collected, newPod("feed", corev1.StorageMediumMemory,
		"node", "--max-old-space-size=16", "-e", "for (const kept = []; ; ) kept.push(new Array(10000).fill(1))"))
	f.awaitEnd(t, once)
	f.admin(t, "delete", "pod/feed", "-n", ns)

	f.checkHeapSession(t, ns, user, transcript.Owned(t)[0])
	for _, d := range dumps[:2] {
		if _, err := f.get(t.Context(), stranger, api+"/namespaces/"+ns+"/coredumps/"+d.Name+"/dump"); !apierrors.IsForbidden(err) {
			t.Errorf("the download of another tenant ends with %v, want Forbidden", err)
		}
		f.downloadHeap(t, user, d, "java_pid1.hprof")
	}
	checkObjects(t, f.downloadHeap(t, user, dumps[0], ".hprof"), "Shop$Order", 10_000)

	await(t, func(ctx context.Context) error {
		dumps, err := f.dumps(ctx, user, ns, once.Name)
		for _, d := range dumps {
			if d.Spec.Capture.Format == v1alpha1.FormatHeapSnapshot {
				f.checkRecord(t, collected, once, d)
				if content, _ := os.ReadFile(f.downloadHeap(t, user, d, ".heapsnapshot")); !json.Valid(content) {
					t.Error("the heap snapshot is invalid, want JSON")
				}
				return nil
			}
		}
		return errors.Join(errNoDump, err)
	})
	await(t, func(context.Context) error {
		if _, err := os.Stat(filepath.Join(dir, "kubelet", "pods", string(once.UID))); err == nil {
			return errors.New("the volumes of the deleted pod remain, want that the kubelet can unmount them")
		}
		return nil
	})
}

// checkObjects checks that VisualVM finds at least n objects of a class in a heap dump.
func checkObjects(t *testing.T, file, class string, n int) {
	t.Helper()
	reader := filepath.Join(shared.repo, "_output/visualvm/usr/share/visualvm/visualvm/modules/*")
	out := stacktest.Run(t, "java", "-cp", reader, "heap/Count.java", file, class)
	if got, _ := strconv.Atoi(strings.TrimSpace(out)); got < n {
		t.Errorf("VisualVM counts %q objects of %s, want the %d or more that have filled the heap", out, class, n)
	}
}

// heapLoop fills its heap in each of its first runs, and then overflows its stack once. As in a
// real program, the last allocation is not always in the same function.
const heapLoop = `const fs = require("fs");
fs.appendFileSync("/state/runs", ".");
const run = fs.statSync("/state/runs").size, crashes = Number(process.argv[1]);
const kept = [], leaks = [
	function parse() { return new Array(10000).fill(1); },
	function render() { return new Array(10000).fill(2); },
	function send() { return new Array(10000).fill(3); },
];
while (run <= crashes) kept.push(leaks[run % leaks.length]());
if (run == crashes + 1) (function descend() { descend(); })();
setInterval(() => {}, 1000);`

func TestHeapLoopFillsNeitherItsVolumeNorItsHour(t *testing.T) {
	const crashes = 20
	f := collectSideBySide(t)
	f.languages(t)
	ns := f.namespace(t, "heap-loop")
	user := f.user(t, ns)
	newPod := func(name string) *corev1.Pod {
		pod := withCollectedVolume(crashing(ns, name, "node", "--max-old-space-size=16", "--stack-size=65500",
			"--heapsnapshot-near-heap-limit=1", "--diagnostic-dir=/dumps", "-e", heapLoop, strconv.Itoa(crashes)), "/dumps", corev1.StorageMediumDefault)
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "state"})
		c := &pod.Spec.Containers[0]
		c.Image = languagesImage
		c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: "state", MountPath: "/state"})
		c.Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("512Mi")}
		return pod
	}
	// awaitDumps waits until a pod has a dump that is wanted, and returns all of those.
	awaitDumps := func(pod string, wanted func(v1alpha1.CoreDump) bool) (dumps []v1alpha1.CoreDump) {
		await(t, func(ctx context.Context) (err error) {
			dumps, err = f.dumps(ctx, user, ns, pod)
			if dumps = slices.DeleteFunc(dumps, func(d v1alpha1.CoreDump) bool { return !wanted(d) }); len(dumps) == 0 {
				return errors.Join(errNoDump, err)
			}
			return nil
		})
		return dumps
	}
	isSnapshot := func(d v1alpha1.CoreDump) bool { return d.Spec.Capture.Format == v1alpha1.FormatHeapSnapshot }

	f.create(t, collected, newPod("once"))
	pod := newPod("feed")
	pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	pod.Spec.Volumes[0].EmptyDir.SizeLimit = resource.NewQuantity(4*awaitDumps("once", isSnapshot)[0].Status.Size, resource.BinarySI)
	pod = f.create(t, collected, pod)
	var fault *corev1.ContainerStateTerminated
	for restarts := range int32(crashes + 1) {
		f.awaitPod(t, ns, pod.Name, func(p *corev1.Pod) bool {
			if podEnded(p) {
				t.Fatalf("after %d restarts, the pod has ended: %s; want no eviction", restarts, p.Status.Message)
			}
			// A change of the pod ends the ten seconds for which the kubelet can ignore the end of
			// a back-off.
			f.admin(t, "annotate", "pod", pod.Name, "-n", ns, "--overwrite", fmt.Sprint("polled=", time.Now().Unix()))
			restarted := len(p.Status.ContainerStatuses) > 0 && p.Status.ContainerStatuses[0].RestartCount > restarts
			if restarted {
				fault = p.Status.ContainerStatuses[0].LastTerminationState.Terminated
			}
			return restarted
		})
	}

	core := awaitDumps(pod.Name, func(d v1alpha1.CoreDump) bool { return d.Spec.ContainerID == fault.ContainerID })[0]
	if core.Spec.Process.SignalName != "SIGSEGV" {
		t.Errorf("the dump of the last crash has the process %+v, want SIGSEGV", core.Spec.Process)
	}
	f.download(t, user, core)
	snapshots := awaitDumps(pod.Name, isSnapshot)
	runs := map[string]bool{"": true}
	for _, d := range snapshots {
		runs[d.Spec.ContainerID] = true
	}
	if len(snapshots) != 4 || len(runs) != 5 {
		t.Errorf("%d snapshots have the runs %v, want that of the first run and three repeats, each with its own run", len(snapshots), runs)
	}
	if left, err := os.ReadDir(filepath.Join(dir, "kubelet", "pods", string(pod.UID), "volumes/kubernetes.io~empty-dir/dumps")); len(left) != 1 {
		t.Errorf("the volume has %v (%v), want only the last snapshot", left, err)
	}
	await(t, func(ctx context.Context) error { return f.event(ctx, ns, pod.Name, coredump.FileRefusedReason) })
}

// checkHeapSession runs the session of the manual with only the role view. user then runs the
// download that it offers.
func (f *fixture) checkHeapSession(t *testing.T, ns, user string, info transcript.Command) {
	t.Helper()
	f.admin(t, "create", "rolebinding", "-n", ns, "view", "--clusterrole=view", "--user=heap-viewer")
	viewer, err := f.cluster.Kubeconfig("heap-viewer")
	required.NoError(t, err)
	shell := newShell(t, t.TempDir(), f.path())
	shell.run(t, "export KUBECONFIG="+inNamespace(t, viewer, ns))
	var out, download string
	await(t, func(context.Context) error {
		out = transcript.Screen(shell.run(t, info.Line))
		if download = downloadCommand.FindString(out); download == "" || !holderInTitle.MatchString(out) || strings.Contains(out, "Could not read") {
			return fmt.Errorf("info prints this, want the holder in the title, a download and no failed request:\n%s", out)
		}
		return nil
	})
	if os.Getenv("E2E_UPDATE") != "" {
		info.Update(t, out)
	}
	shell.run(t, "export KUBECONFIG="+user)
	if files := shell.run(t, download+" && find . -name '*.hprof' | sed s/^/found:/"); !strings.Contains(files, "found:./") {
		t.Errorf("%s prints %q, want a heap dump", download, files)
	}
}

var (
	downloadCommand = regexp.MustCompile(`kubectl coredump download .*`)
	holderInTitle   = regexp.MustCompile(`^deployment/orders: Java heap is full: [67]\d of 80 MiB in Shop\.CACHE \(HashMap, mostly Shop\$Order\)`)
)

// downloadHeap downloads a complete heap dump with plain kubectl and with the plugin, and returns
// the path of one copy. Its name must have the suffix.
func (f *fixture) downloadHeap(t *testing.T, user string, d v1alpha1.CoreDump, suffix string) (path string) {
	t.Helper()
	plugin := f.pluginCommand(t.Context(), user, "download", d.Name, "-n", d.Namespace)
	plugin.Dir = t.TempDir()
	if out, err := plugin.CombinedOutput(); err != nil {
		t.Fatalf("download %s: %v\n%s", d.Name, err, out)
	}
	for _, into := range []string{plugin.Dir, f.extract(t, user, d)} {
		path = strings.TrimSpace(stacktest.Run(t, "find", into, "-type", "f", "-name", "*"+suffix))
		content, err := os.ReadFile(path)
		if err != nil || fmt.Sprintf("%x", sha256.Sum256(content)) != d.Status.SHA256 || d.Status.Truncated {
			t.Fatalf("the download has %q (%v), want one complete file *%s for %+v", path, err, suffix, d.Status)
		}
	}
	return path
}
