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
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/hack/images/image"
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
		"--set=quickStart.enabled=true,quickStart.existingSecret=account,quickStart.size=64Mi,quickStart.storageClassName="+class))
	f.admin(t, "rollout", "status", "-n", ns, "statefulset/coredump-quick-start", "--timeout="+waitTimeout.String())
	address := f.admin(t, "get", "pod", "-n", ns, "coredump-quick-start-0", "-o=jsonpath={.status.podIP}")
	bucket, err := drivers.Open(t.Context(), "s3://"+cluster.Bucket+"?timeout=5s&endpoint=http://"+address+":7070")
	if err != nil {
		t.Fatal(err)
	}
	return bucket
}

// quickStartVolume loads the image of the store, and creates the directory data with a volume of a
// StorageClass for it.
func (f *fixture) quickStartVolume(t *testing.T, data, class string) {
	t.Helper()
	files, err := cluster.Programs(t.Context(), "busybox") // as in Alpine, the base of the real image
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"sh", "rm", "mkdir"} {
		if files[name], err = exec.LookPath("busybox"); err != nil {
			t.Fatal(err)
		}
	}
	files["s3server"] = os.Getenv("COREDUMP_S3SERVER")
	server := image.Image{Files: files, Entrypoint: []string{"/s3server"}}
	if err := f.node.LoadImage(t.Context(), "docker.io/versity/versitygw:v1.8.0", server); err != nil {
		t.Fatal(err)
	}
	mustRun(t, "mkdir", "--mode=777", data) // as provisioners of local volumes do
	_, err = f.client(t).CoreV1().PersistentVolumes().Create(t.Context(), &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: filepath.Base(data)},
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
