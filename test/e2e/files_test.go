// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/required"
)

// writtenFile is a file that a program writes as PID 1 of a restricted pod, before it ends.
type writtenFile struct {
	image        string
	command, env []string
	// mount is the path of an emptyDir or its subPath. dir and patterns are the annotations.
	mount, subPath, dir, patterns string
	// The downloaded file has the suffix, and contains the text.
	format       v1alpha1.DumpFormat
	suffix, text string
}

func TestFilesAreCollectedWhereThePodWritesThem(t *testing.T) {
	f := collectSideBySide(t)
	java := javaDir + "/runtime/bin/java"
	if f.languages(t)[java[1:]] == "" {
		required.Missing(t, "the image has no Java, which needs micromamba")
	}
	shop := func(flags ...string) []string {
		return slices.Concat([]string{java, "-Xmx16m"}, flags, []string{"-cp", javaDir, "Shop"})
	}
	heapDumpIn := func(dir string) []string {
		return shop("-XX:+HeapDumpOnOutOfMemoryError", "-XX:+ExitOnOutOfMemoryError", "-XX:HeapDumpPath="+dir)
	}
	tests := map[string]func(*testing.T, mode){
		"misplaced": f.checkMisplacedAnnotation, "many-files": f.checkManyFiles, "failed-job": f.checkFailedJob,
		"host-path": func(t *testing.T, _ mode) { f.checkHostPath(t, heapDumpIn(watched)) },
	}
	for name, w := range map[string]writtenFile{
		"subpath": { // the JVM of the image is below /tmp
			image: languagesImage, mount: "/tmp", subPath: "tmp-dir", dir: "/tmp",
			command: []string{
				"node", "--max-old-space-size=16", "--heapsnapshot-near-heap-limit=1", "--diagnostic-dir=/tmp",
				"-e", "for (const keptOrders = []; ; ) keptOrders.push(new Array(10000).fill(1))",
			},
			format: v1alpha1.FormatHeapSnapshot, suffix: ".heapsnapshot", text: "keptOrders",
		},
		"hs-err": {
			image: languagesImage, command: shop("-XX:+CrashOnOutOfMemoryError", "-XX:ErrorFile=/dumps/hs_err_pid%p.log"),
			mount: "/dumps", dir: "/dumps", patterns: "hs_err_*, erl_crash.dump",
			format: v1alpha1.FormatFile, suffix: "hs_err_pid1.log", text: "\nEND.\n",
		},
		"subdirectory": {
			image: languagesImage, command: heapDumpIn("/dumps/heap"), mount: "/dumps", dir: "/dumps/heap",
			format: v1alpha1.FormatHPROF, suffix: "java_pid1.hprof", text: "Shop$Order",
		},
		"createdump": {
			image: runtimesImage, command: []string{dotnet, payDLL, "null"}, mount: "/dumps", dir: "/dumps",
			env: []string{
				"DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1", "DOTNET_DbgEnableMiniDump=1", "DOTNET_DbgMiniDumpName=/dumps/dump-%e-%t.dmp",
			},
			suffix: ".core", text: "Pay.dll",
		},
		"erlang": {
			image: runtimesImage, command: []string{"erl", "-noshell", "+S", "1", "-eval", "maps:get(topic, #{})."},
			env: []string{"HOME=/dumps", "ERL_CRASH_DUMP=/dumps/erl_crash.dump"}, mount: "/dumps", dir: "/dumps", patterns: "erl_crash.dump",
			format: v1alpha1.FormatFile, suffix: "erl_crash.dump", text: "\n=end\n",
		},
	} {
		tests[name] = func(t *testing.T, _ mode) { f.checkWrittenFile(t, name, w) }
	}
	together(t, pipe, tests)
}

// restrictedNamespace creates a namespace with the Pod Security level restricted.
func (f *fixture) restrictedNamespace(t *testing.T, name string) string {
	t.Helper()
	ns := f.namespace(t, name)
	f.admin(t, "label", "namespace", ns, "--overwrite", "pod-security.kubernetes.io/enforce=restricted")
	return ns
}

// runAndDelete runs the pod of a file until it ends, and deletes it at once.
func (f *fixture) runAndDelete(t *testing.T, ns string, w writtenFile) *corev1.Pod {
	t.Helper()
	if w.image != languagesImage {
		f.load(t, w.image)
	}
	pod := withCollectedVolume(crashing(ns, "app", w.command...), w.mount, corev1.StorageMediumDefault)
	pod.Annotations[coredump.CollectVolumeAnnotation] = w.dir
	if w.patterns != "" {
		pod.Annotations[coredump.CollectFilesAnnotation] = w.patterns
	}
	c := &pod.Spec.Containers[0]
	c.Image = w.image
	c.VolumeMounts[0].SubPath = w.subPath
	c.Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("512Mi")}
	for _, variable := range w.env {
		name, value, _ := strings.Cut(variable, "=")
		c.Env = append(c.Env, corev1.EnvVar{Name: name, Value: value})
	}
	if below, found := strings.CutPrefix(w.dir, w.mount+"/"); found { // as charts create their directories
		mkdir := *c.DeepCopy()
		mkdir.Name = "mkdir"
		mkdir.Command = []string{"node", "-e", fmt.Sprintf("require('fs').mkdirSync(%q)", filepath.Join(w.mount, below))}
		pod.Spec.InitContainers = []corev1.Container{mkdir}
	}
	pod = f.create(t, collected, pod)
	f.awaitEnd(t, pod)
	f.admin(t, "delete", "pod", pod.Name, "-n", ns)
	return pod
}

// awaitCollected returns the first dump with a format from the volume of a pod.
func (f *fixture) awaitCollected(t *testing.T, user string, pod *corev1.Pod, format v1alpha1.DumpFormat) (found v1alpha1.CoreDump) {
	t.Helper()
	await(t, func(ctx context.Context) error {
		dumps, err := f.dumps(ctx, user, pod.Namespace, pod.Name)
		for _, found = range dumps {
			if found.Spec.Capture.Volume != "" && found.Spec.Capture.Format == format {
				return nil
			}
		}
		return errors.Join(errNoDump, err)
	})
	return found
}

func (f *fixture) checkWrittenFile(t *testing.T, name string, w writtenFile) {
	t.Helper()
	ns := f.restrictedNamespace(t, "written-"+name)
	user := f.user(t, ns)
	pod := f.runAndDelete(t, ns, w)
	d := f.awaitCollected(t, user, pod, w.format)
	var path string
	if w.format == "" {
		out, _, _ := f.runPlugin(t, user, "download", d.Name, "-n", ns, "-o", t.TempDir())
		path = strings.TrimSpace(out)
	} else {
		path = f.downloadHeap(t, user, d, w.suffix)
		await(t, func(context.Context) error {
			info, _, _ := f.runPlugin(t, user, "info", pod.Name, "-n", ns)
			if !strings.Contains(downloadCommand.FindString(info), d.Name) || !strings.Contains(info, "1 crash") {
				return fmt.Errorf("info must show one crash, and the download of %s:\n%s", d.Name, info)
			}
			return nil
		})
	}
	if content, err := os.ReadFile(path); !strings.HasSuffix(path, w.suffix) || !strings.Contains(string(content), w.text) || d.Status.Truncated {
		t.Errorf("%s has %d bytes (%v) and the status %+v, want a whole file *%s with %q", path, len(content), err, d.Status, w.suffix, w.text)
	}
	stranger := f.user(t, f.namespace(t, "stranger-"+name))
	if _, err := f.get(t.Context(), stranger, api+"/namespaces/"+ns+"/coredumps/"+d.Name+"/dump"); !apierrors.IsForbidden(err) {
		t.Errorf("the download of another tenant ends with %v, want Forbidden", err)
	}
}

func (f *fixture) checkManyFiles(t *testing.T, _ mode) {
	t.Helper()
	const script = `for (let i = 0; i < 20; i++) require("fs").writeFileSync("/dumps/report" + i, "text");
setTimeout(() => require("v8").writeHeapSnapshot("/dumps/a.heapsnapshot"), 1500);`
	ns := f.restrictedNamespace(t, "many-files")
	user := f.user(t, ns)
	pod := f.runAndDelete(t, ns, writtenFile{
		image: languagesImage, command: []string{"node", "-e", script}, mount: "/dumps", dir: "/dumps", patterns: "report*",
	})
	f.downloadHeap(t, user, f.awaitCollected(t, user, pod, v1alpha1.FormatHeapSnapshot), ".heapsnapshot")
}

// checkFailedJob writes more files than the node keeps open, just before the kubelet removes their
// volume.
func (f *fixture) checkFailedJob(t *testing.T, _ mode) {
	t.Helper()
	const script = `for (let i = 0; i < 8; i++) require("fs").writeFileSync("/dumps/rank" + i, "text of rank" + i); process.exit(1);`
	ns := f.restrictedNamespace(t, "failed-job")
	user := f.user(t, ns)
	pod := withCollectedVolume(crashing(ns, "train", "node", "-e", script), "/dumps", corev1.StorageMediumDefault)
	pod.Annotations[coredump.CollectFilesAnnotation] = "rank*"
	pod.Spec.Containers[0].Image = languagesImage
	_, err := f.client(t).BatchV1().Jobs(ns).Create(t.Context(), &batchv1.Job{
		Name: pod.Name,
		Spec: batchv1.JobSpec{BackoffLimit: new(int32(0)), Template: corev1.PodTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec}},
	}, metav1.CreateOptions{})
	required.NoError(t, err)
	await(t, func(ctx context.Context) error {
		dumps, err := f.dumps(ctx, user, ns, f.admin(t, "get", "pods", "-n", ns, "--output=jsonpath={.items[*].metadata.name}"))
		whole := map[string]bool{}
		for _, d := range dumps {
			if name := d.Spec.Capture.File; d.Status.SHA256 == fmt.Sprintf("%x", sha256.Sum256([]byte("text of "+name))) {
				whole[name] = true
			}
		}
		if err == nil && len(whole) != 8 {
			err = fmt.Errorf("the whole files are %v, want all eight", whole)
		}
		return err
	})
}

func (f *fixture) checkMisplacedAnnotation(t *testing.T, _ mode) {
	t.Helper()
	ns := f.restrictedNamespace(t, "misplaced")
	pod := withCollectedVolume(crashing(ns, "as-label", "node", "-e", "setInterval(() => {}, 1000)"), "/dumps", corev1.StorageMediumDefault)
	pod.Spec.Containers[0].Image = languagesImage
	pod.Labels = pod.Annotations
	pod.Annotations = nil
	f.create(t, collected, pod)
	await(t, func(ctx context.Context) error { return f.event(ctx, ns, pod.Name, coredump.InvalidSettingReason) })
}

// checkHostPath runs a command that writes a heap dump to the dump directory.
func (f *fixture) checkHostPath(t *testing.T, command []string) {
	t.Helper()
	ns := f.namespace(t, "host-path")
	user := f.user(t, ns)
	t.Cleanup(func() { required.NoError(t, os.RemoveAll(filepath.Join(watched, ns))) })
	pod := crashing(ns, "app", command...)
	pod.Spec.Containers[0].Image = languagesImage
	pod = f.create(t, file, pod)
	d := f.awaitDumps(t, user, pod, 1)[0]
	f.downloadHeap(t, user, d, "java_pid1.hprof")
	await(t, func(ctx context.Context) error {
		info, _, _ := f.runPlugin(t, user, "info", pod.Name, "-n", ns)
		if !strings.Contains(downloadCommand.FindString(info), d.Name) || !strings.Contains(info, "1 crash") {
			return fmt.Errorf("info must show one crash, and the download of %s:\n%s", d.Name, info)
		}
		return f.event(ctx, ns, pod.Name, "CoreDumpCaptured")
	})
}
