// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/cluster"
)

// TestQuickStartStoresWhatFitsItsVolume runs the store of the chart on a small volume with ext4,
// which the store of release 21d51f4 has used before.
func TestQuickStartStoresWhatFitsItsVolume(t *testing.T) {
	f := &shared
	volume := filepath.Join(dir, "ext4")
	f.quickStartVolume(t, volume, "ext4")
	mountExt4(t, volume)
	t.Setenv("COREDUMP_S3SERVER", os.Getenv("COREDUMP_QUICKSTART"))
	released := storagetest.StartS3(t) // uses extended attributes
	released.SetenvOf(t, released.AccessKey, released.SecretKey)
	earlier := storeAsReleased(t, released, volume)
	bucket := f.startQuickStart(t, "ext4", released.AccessKey, released.SecretKey)

	// The content type stands in for the list of 700 parts: both exceed the block of extended
	// attributes. The object fits the volume only once, and only without the abandoned part.
	large := make([]byte, 40<<20)
	rand.Read(large)
	opts := storage.PutOptions{ContentType: "application/" + strings.Repeat("x", 4096)}
	if _, err := bucket.Put(t.Context(), "shop/large", bytes.NewReader(large), opts); err != nil {
		t.Fatalf("failed to store 40 MiB in a volume of 64 MiB: %v", err)
	}
	for key, want := range map[string][]byte{"shop/earlier": earlier, "shop/large": large} {
		obj, err := bucket.Stat(t.Context(), key)
		if err != nil || obj.ETag == "" {
			t.Errorf("%s has no ETag, which caches and resumed downloads need: %v", key, err)
		}
		got, err := storage.ReadObject(t.Context(), bucket, key, obj.ETag, int64(len(want)+1))
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s does not have the stored content: %d of %d bytes, %v", key, len(got), len(want), err)
		}
	}
}

// TestTemporaryStore leaves a pending claim for the trial, replaces the pod of its store, and adds
// a volume and cores. It runs the commands that Helm prints.
func TestTemporaryStore(t *testing.T) {
	f := &shared
	f.removeDeployment(t)
	f.quickStartVolume(t, filepath.Join(dir, "after-trial"), "local")
	t.Cleanup(func() {
		_, _ = f.cluster.Helm(context.WithoutCancel(t.Context()), f.helm, "uninstall", "coredump", "--wait")
	})
	step := stopwatch(t)
	chart := filepath.Join(f.repo, "artifacts/helm/coredump")
	install := []string{"upgrade", "--install", "coredump", chart, "--create-namespace", "--timeout=2m",
		"--set=quickStart.enabled=true,capture.mode=none,capture.exitLogs=true,clusterName=test,apiserver.replicas=1",
		"--set=image.registry=" + image.Registry + ",nodehandler.extraArgs={" + minFree + "}"}
	awaitObject := func(condition, object string) {
		t.Helper()
		f.admin(t, "wait", "-n", cluster.SystemNamespace, "--for=create", object, "--timeout=2m")
		f.admin(t, "wait", "-n", cluster.SystemNamespace, "--for="+condition, object, "--timeout=2m")
	}
	f.apply(t, "---\n{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: example.com/none, metadata: {name: broken}}")
	defer f.admin(t, "delete", "storageclass/broken")
	f.mustHelm(t, append(install, "--set=quickStart.storageClassName=broken")...)
	awaitObject("jsonpath={.status.phase}=Pending", "pvc/data-coredump-quick-start-0")
	install = append(install, "--set=quickStart.temporary=true")
	_, err := f.cluster.Helm(t.Context(), f.helm, install...)
	if err == nil {
		t.Fatal("Helm replaces a claim by the temporary store, want a refusal")
	}
	f.runPrinted(t, err.Error())
	notes, err := f.cluster.Helm(t.Context(), f.helm, append(install, "--wait")...)
	if err != nil {
		t.Fatal(err)
	}
	awaitObject("condition=Available", "apiservice/v1alpha1.coredump.example.io")
	f.admin(t, "rollout", "status", "-n", cluster.SystemNamespace, "daemonset/coredump-nodehandler", "--timeout=2m")
	step("leave the pending claim")

	ns := f.namespace(t, "temporary")
	record := func(name string) map[string][]v1alpha1.PodCrash {
		t.Helper()
		pod := crashing(ns, name, "/gocrash")
		pod.Labels = map[string]string{"death": name}
		f.create(t, pipe, pod)
		return f.awaitDeaths(t, f.cluster.Admin, ns, []death{{name: name, cause: "Go panic"}})
	}
	record("before")
	f.admin(t, "delete", "pod", "-n", cluster.SystemNamespace, "coredump-quick-start-0")
	if crashes := record("after"); crashes["before"] != nil {
		t.Errorf("the API lists a crash of the earlier store: %v", crashes["before"])
	}
	f.admin(t, "create", "job", "-n", cluster.SystemNamespace, "gc-now", "--from=cronjob/coredump-gc")
	awaitObject("condition=Complete", "job/gc-now")
	step("replace the pod of the store")

	f.runPrinted(t, strings.Replace(string(notes), "coredump CHART", "coredump "+chart+" --set quickStart.storageClassName=local", 1))
	f.admin(t, "rollout", "status", "-n", cluster.SystemNamespace, "daemonset/coredump-nodehandler", "--timeout=2m")
	awaitObject("condition=Ready", "pod/coredump-quick-start-0")
	f.awaitDump(t, pipe, f.cluster.Admin, f.create(t, pipe, crashing(ns, "core", "/crash")))
	step("add a volume and cores")
}

// printedSteps matches the commands with which Helm's messages replace the store.
var printedSteps = regexp.MustCompile(`(?m)^  kubectl delete statefulset .*(\n  .*)*`)

func (f *fixture) runPrinted(t *testing.T, message string) {
	t.Helper()
	steps := printedSteps.FindString(message)
	if steps == "" {
		t.Fatalf("Helm has printed no steps:\n%s", message)
	}
	f.runSteps(t, steps)
}

// runSteps runs shell commands as the administrator, with Helm and kubectl.
func (f *fixture) runSteps(t *testing.T, steps string) (output string) {
	t.Helper()
	return mustRun(t, "env", "PATH="+filepath.Dir(f.helm)+":"+f.path(), "KUBECONFIG="+f.cluster.Admin, "HOME="+t.TempDir(), "sh", "-ec", steps)
}

// storeAsReleased fills a volume as the store of release 21d51f4 did, with the object shop/earlier
// and the part of an interrupted upload. It returns the content of the object.
func storeAsReleased(t *testing.T, server *storagetest.S3, volume string) []byte {
	t.Helper()
	bucket, err := drivers.Open(t.Context(), server.URL(cluster.Bucket))
	if err != nil {
		t.Fatal(err)
	}
	content := []byte(rand.Text())
	storagetest.Put(t, bucket, "shop/earlier", content)
	data := filepath.Join(server.Dir, cluster.Bucket)
	upload := filepath.Join(data, ".sgwtmp/multipart/object/upload")
	if err := errors.Join(os.MkdirAll(upload, 0o755), os.WriteFile(upload+"/1", make([]byte, 24<<20), 0o644)); err != nil {
		t.Fatal(err)
	}
	mustRun(t, "cp", "-a", data, volume)
	mustRun(t, "chown", "-R", "65532:65532", volume)
	return content
}

// startQuickStart runs the store of the chart, with an existing Secret, and returns its bucket.
func (f *fixture) startQuickStart(t *testing.T, class, accessKey, secretKey string) storage.Bucket {
	t.Helper()
	ns := f.namespace(t, "quick-start")
	f.admin(t, "create", "secret", "generic", "account", "-n", ns,
		"--from-literal=AWS_ACCESS_KEY_ID="+accessKey, "--from-literal=AWS_SECRET_ACCESS_KEY="+secretKey)
	f.apply(t, mustRun(t, f.helm, "template", filepath.Join(f.repo, "artifacts/helm/coredump"), "--namespace="+ns,
		"--show-only=templates/quick-start.yaml", "--set=tls.certManager=true,image.registry="+image.Registry,
		"--set=retention.maxBytes=48Mi",
		"--set=quickStart.enabled=true,quickStart.existingSecret=account,quickStart.size=64Mi,quickStart.storageClassName="+class))
	f.admin(t, "rollout", "status", "-n", ns, "statefulset/coredump-quick-start", "--timeout="+waitTimeout.String())
	address := f.admin(t, "get", "pod", "-n", ns, "coredump-quick-start-0", "-o=jsonpath={.status.podIP}")
	bucket, err := drivers.Open(t.Context(), "s3://"+cluster.Bucket+"?timeout=5s&endpoint=http://"+address+":7070")
	if err != nil {
		t.Fatal(err)
	}
	return bucket
}

// loadQuickStart loads the image of the store.
func (f *fixture) loadQuickStart(t *testing.T) {
	t.Helper()
	server, err := cluster.QuickStart(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := f.node.LoadImage(t.Context(), cluster.QuickStartImage, server); err != nil {
		t.Fatal(err)
	}
}

// quickStartVolume calls loadQuickStart, and creates the directory data with a volume of a
// StorageClass for it. The cleanup deletes the volume, because the claim of a later test would take
// any of the free ones.
func (f *fixture) quickStartVolume(t *testing.T, data, class string) {
	t.Helper()
	f.loadQuickStart(t)
	mustRun(t, "mkdir", "--mode=777", data) // as provisioners of local volumes do
	volumes := f.client(t).CoreV1().PersistentVolumes()
	volume, err := volumes.Create(t.Context(), &corev1.PersistentVolume{
		Name: filepath.Base(data),
		Spec: corev1.PersistentVolumeSpec{
			StorageClassName:       class,
			Capacity:               corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("100Gi")},
			AccessModes:            []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			PersistentVolumeSource: corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: data}},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := volumes.Delete(context.WithoutCancel(t.Context()), volume.Name, metav1.DeleteOptions{}); err != nil {
			t.Error(err)
		}
	})
}

// mustRun runs a command, also during the cleanup of a test, and returns its output.
func mustRun(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(context.WithoutCancel(t.Context()), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q failed: %v\n%s", name, args, err, out)
	}
	return string(out)
}

// mountExt4 mounts an empty file system of 64 MiB until the test ends.
func mountExt4(t *testing.T, volume string) {
	t.Helper()
	mustRun(t, "mkdir", "-p", volume)
	mustRun(t, "mkfs.ext4", "-q", "-b4096", "-m0", "-Eroot_owner=65532:65532", volume+".img", "64M")
	mustRun(t, "mount", "-oloop", volume+".img", volume)
	t.Cleanup(func() { mustRun(t, "umount", "--lazy", volume) })
}
