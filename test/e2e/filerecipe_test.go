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
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/yaml"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/test/required"
	"example.io/coredump/test/transcript"
)

// TestFileModeRecipe runs the sessions of docs/nodes.md in one shell, which is also on the node.
// A command must print what the document shows. If that shows nothing, the command must succeed.
func TestFileModeRecipe(t *testing.T) {
	required.Programs(t, "busybox")
	f := &shared
	f.prepareFileMode(t)
	home := t.TempDir()
	required.NoError(t, os.Symlink(filepath.Join(f.repo, "artifacts"), filepath.Join(home, "artifacts")))
	before := hostSettings()
	shell := newShell(t, home, filepath.Dir(f.helm)+":"+f.path())
	shell.run(t, "set -o pipefail; export KUBECONFIG="+f.cluster.Admin)
	data, values := f.prepareBucket(t)

	var dump v1alpha1.CoreDump
	for _, c := range transcript.Owned(t) {
		if strings.Contains(c.Line, "create job") {
			pod, err := f.client(t).CoreV1().Pods(shop).Get(t.Context(), "cart", metav1.GetOptions{})
			required.NoError(t, err)
			dump = f.awaitDump(t, file, f.cluster.Admin, pod)
			f.storeOldCore(t, data, shop, corefiletest.Samples()[0].Core)
		}
		out := transcript.Screen(shell.run(t, values.Replace(c.Line)))
		code := strings.TrimSpace(shell.run(t, "echo $?"))
		if c.Output == "" && code != "0" {
			t.Fatalf("%s: $ %s\nexited with %s, want 0:\n%s", c.Path, c.Line, code, out)
		}
		if c.Output != "" && varying.ReplaceAllString(out, "*") != varying.ReplaceAllString(c.Output, "*") {
			t.Errorf("%s: $ %s\nprinted:\n%s\ndocumented:\n%s", c.Path, c.Line, out, c.Output)
		}
	}

	if got := hostSettings(); got != before {
		t.Errorf("the recipe leaves the kernel settings\n%s\nwant\n%s", got, before)
	}
	kept, _ := filepath.Glob(filepath.Join(data, shop, "*", container, "*.core.zst"))
	if len(kept) != 1 || !strings.Contains(kept[0], "/cart/") {
		t.Errorf("after gc, the bucket has the cores %q, want only the new one of cart", kept)
	}
	core, err := os.ReadFile(filepath.Join(home, container, filepath.Base(dump.Spec.Capture.File)))
	required.NoError(t, err)
	if sum := fmt.Sprintf("%x", sha256.Sum256(core)); sum != dump.Status.SHA256 || dump.Status.Truncated {
		t.Errorf("the download has the checksum %s, want the complete core of %+v", sum, dump.Status)
	}
	if _, err := os.Stat(filepath.Join(watched, dump.Spec.Capture.File)); !os.IsNotExist(err) {
		t.Errorf("Stat of the core on the node returns %v, want it removed after the upload", err)
	}
}

// prepareBucket gives each program its own key, as docs/install/stores.md does. It returns the
// directory of the prefix in the documents, and a replacer that adapts their command for Helm.
func (f *fixture) prepareBucket(t *testing.T) (data string, values *strings.Replacer) {
	t.Helper()
	f.admin(t, "apply", "-f", filepath.Join(f.repo, "artifacts/base/namespace.yaml"))
	for _, account := range []string{"coredump-nodehandler", "coredump-apiserver", "coredump-gc"} {
		f.inSystem(t, "create secret generic "+account+"-s3 --from-literal=AWS_ACCESS_KEY_ID="+account+
			" --from-literal=AWS_SECRET_ACCESS_KEY="+f.store.Secret(account))
	}
	data = filepath.Join(f.store.Data(), "east")
	required.NoError(t, f.store.ApplyPolicy(t.Context(), "east/"))
	t.Cleanup(func() {
		required.NoError(t, errors.Join(os.RemoveAll(data), f.store.ApplyPolicy(context.WithoutCancel(t.Context()), "")))
	})
	return data, strings.NewReplacer("registry.example.com/coredump", image.Registry,
		"eu-central-1", "us-east-1&endpoint="+f.store.Endpoint,
		"v0.0.0-g0123456789ab", image.Version+",clusterName=test,nodehandler.extraArgs={"+minFree+"}")
}

// prepareFileMode leaves a node on which no pod without root can write to the dump directory yet,
// and the namespace shop with the level restricted.
func (f *fixture) prepareFileMode(t *testing.T) {
	t.Helper()
	f.removeDeployment(t)
	f.loadBusybox(t)
	mustRun(t, "install", "--directory", "--mode=755", watched)
	pattern, err := nodeFile(corePattern)
	required.NoError(t, err)
	t.Cleanup(func() {
		_, _ = f.cluster.Helm(context.WithoutCancel(t.Context()), f.helm, "uninstall", "coredump", "--ignore-not-found")
		required.NoError(t, setPattern(strings.TrimSpace(pattern)))
	})
	f.claimingNamespace(t, shop)
}

// loadBusybox loads the image of node-setup and of the examples.
func (f *fixture) loadBusybox(t *testing.T) {
	t.Helper()
	busybox := imageWith(t, "/bin/busybox")
	for _, applet := range []string{"sh", "sleep", "seq", "chown", "chmod", "mkdir", "find", "dd"} {
		busybox.Files["bin/"+applet] = "/bin/busybox"
	}
	required.NoError(t, f.node.LoadImage(t.Context(), "docker.io/library/busybox:1.37", busybox))
}

// claimingNamespace creates a namespace with the Pod Security level restricted. Its cleanup also
// removes the volume of claim.yaml, and its directory.
func (f *fixture) claimingNamespace(t *testing.T, name string) {
	t.Helper()
	volumes := f.client(t).CoreV1().PersistentVolumes()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		required.NoError(t, wait.PollUntilContextCancel(ctx, 200*time.Millisecond, true, func(ctx context.Context) (bool, error) {
			return apierrors.IsNotFound(volumes.Delete(ctx, "coredump-"+name, metav1.DeleteOptions{})), nil
		}))
		required.NoError(t, os.RemoveAll(filepath.Join(watched, name)))
	})
	f.admin(t, "label", "namespace", f.namedNamespace(t, name), "pod-security.kubernetes.io/enforce=restricted")
}

// installFileMode installs the chart in mode file with capture.nodeSetup, and with the node
// handler's further flags.
func (f *fixture) installFileMode(t *testing.T, volume, flags string) {
	t.Helper()
	f.quickStartVolume(t, filepath.Join(dir, volume), "")
	f.mustHelm(t, "install", "coredump", filepath.Join(f.repo, "artifacts/helm/coredump"), "--create-namespace", "--wait",
		"--set=image.registry="+image.Registry+",quickStart.enabled=true,clusterName=test",
		"--set=capture.mode=file,capture.nodeSetup=true,nodehandler.extraArgs={"+flags+"}")
	f.awaitReady(t)
}

// examplePod returns a pod of artifacts/examples, with another name.
func (f *fixture) examplePod(t *testing.T, file, namespace, name string) *corev1.Pod {
	t.Helper()
	manifest, err := os.ReadFile(filepath.Join(f.repo, "artifacts/examples", file))
	required.NoError(t, err)
	pod := &corev1.Pod{}
	required.NoError(t, yaml.UnmarshalStrict(manifest, pod))
	pod.Namespace = namespace
	pod.Name = name
	pod.Spec.TerminationGracePeriodSeconds = new(int64(1))
	return pod
}

// withRootInitContainer lets an init container create a directory in the mount of a pod.
func withRootInitContainer(pod *corev1.Pod) *corev1.Pod {
	first := pod.Spec.Containers[0].DeepCopy()
	first.Name = "init"
	first.Command = []string{"mkdir", "-p", watched + "/heap"}
	first.SecurityContext = &corev1.SecurityContext{RunAsUser: new(int64(0)), RunAsNonRoot: new(false)}
	pod.Spec.InitContainers = []corev1.Container{*first}
	return pod
}

// crashAtStart is the command of a container that crashes at once. The kubelet replaces $$ by $.
var crashAtStart = []string{"sh", "-c", `ulimit -c unlimited; sh -c 'kill -SEGV $$$$'; exit $?`}

// crashIn crashes a process in a pod of examplePod, as soon as that runs.
func (f *fixture) crashIn(t *testing.T, pod *corev1.Pod) {
	t.Helper()
	f.awaitPod(t, pod.Namespace, pod.Name, podRunning)
	f.admin(t, "exec", "-n", pod.Namespace, pod.Name, "-c", container, "--", "sh", "-c", `sh -c 'ulimit -c unlimited; kill -SEGV $$'; true`)
}

// replaceNodeHandler deletes the pod of the node handler, and waits for the next one.
func (f *fixture) replaceNodeHandler(t *testing.T) {
	t.Helper()
	handler, err := f.handlerPod(t.Context())
	required.NoError(t, err)
	f.admin(t, "delete", "pod", "-n", handler.Namespace, handler.Name)
	f.awaitReady(t)
}
