// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers"
	"example.io/coredump/test/cluster"
)

const api = "/apis/coredump.example.io/v1alpha1"

// admin runs kubectl as cluster administrator. Errors fail the test.
func (f *fixture) admin(t *testing.T, args ...string) string {
	t.Helper()
	out, err := f.cluster.Kubectl(t.Context(), f.cluster.Admin, args...)
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

// namespace creates a namespace for the duration of the test.
func (f *fixture) namespace(t *testing.T, name string) string {
	t.Helper()
	f.admin(t, "create", "namespace", name)
	t.Cleanup(func() {
		_, _ = f.cluster.Kubectl(context.Background(), f.cluster.Admin, "delete", "namespace", name, "--wait=false", "--ignore-not-found")
	})
	return name
}

// uid returns the UID of a namespace.
func (f *fixture) uid(t *testing.T, namespace string) string {
	t.Helper()
	return f.admin(t, "get", "namespace", namespace, "-o", "jsonpath={.metadata.uid}")
}

// user creates a user with the role in the namespace, if any, and returns the kubeconfig.
func (f *fixture) user(t *testing.T, name, namespace, role string) string {
	t.Helper()
	if role != "" {
		f.admin(t, "create", "rolebinding", "-n", namespace, name, "--clusterrole="+role, "--user="+name)
	}
	config, err := f.cluster.Kubeconfig(name)
	if err != nil {
		t.Fatal(err)
	}
	return config
}

// kubectl runs kubectl with a kubeconfig and returns its output and error.
func (f *fixture) kubectl(t *testing.T, config string, args ...string) (string, error) {
	t.Helper()
	out, err := f.cluster.Kubectl(t.Context(), config, args...)
	return string(out), err
}

// pod creates a pod object with one container. No kubelet runs it.
func (f *fixture) pod(t *testing.T, namespace, name, container string) (uid string) {
	t.Helper()
	f.admin(t, "run", name, "-n", namespace, "--image=example/app:1", "--labels=app="+name,
		fmt.Sprintf(`--overrides={"spec":{"nodeName":"node-1","containers":[{"name":%q,"image":"example/app:1"}]}}`, container))
	return f.admin(t, "get", "pod", "-n", namespace, name, "-o", "jsonpath={.metadata.uid}")
}

// core is a core dump in the watched directory.
type core struct {
	namespace, pod, container string
	size                      int
	seed                      uint64
	time                      time.Time
	// content replaces the bytes that size and seed select, unless it is nil.
	content []byte
}

// sum returns the SHA-256 of the core.
func (c core) sum() string {
	s := sha256.Sum256(c.bytes())
	return hex.EncodeToString(s[:])
}

func (c core) bytes() []byte {
	if c.content != nil {
		return c.content
	}
	return corefiletest.Core(max(c.size, corefiletest.MinSize+64), c.seed)
}

// file creates the core with the name that the kernel would use.
func (c core) file(t *testing.T, dir string) string {
	t.Helper()
	into := filepath.Join(dir, c.namespace, c.pod, c.container)
	if err := os.MkdirAll(into, 0o755); err != nil {
		t.Fatal(err)
	}
	if c.time.IsZero() {
		c.time = time.Now()
	}
	name := filepath.Join(into, fmt.Sprintf("core-app-%d-%d-11", c.time.Unix(), 1000+c.seed))
	if err := os.WriteFile(name, c.bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// dump creates the core and waits until the administrator can list it.
func (f *fixture) dump(t *testing.T, c core) v1alpha1.CoreDump {
	t.Helper()
	c.file(t, f.handler.Dir)
	return f.awaitDump(t, c)
}

func (f *fixture) awaitDump(t *testing.T, c core) (found v1alpha1.CoreDump) {
	t.Helper()
	sum := c.sum()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	err := cluster.Poll(ctx, func(ctx context.Context) error {
		list, err := f.list(ctx, f.cluster.Admin, "-n", c.namespace)
		for _, d := range list.Items {
			if d.Status.SHA256 == sum && d.Spec.PodName == c.pod {
				found = d
				return nil
			}
		}
		return fmt.Errorf("not in the list of %d dumps (%v)", len(list.Items), err)
	})
	if err != nil {
		t.Fatalf("%v\nnodehandler:\n%s", err, f.handler.Tail())
	}
	return found
}

func (f *fixture) list(ctx context.Context, config string, args ...string) (list v1alpha1.CoreDumpList, err error) {
	out, err := f.cluster.Kubectl(ctx, config, append([]string{"get", "coredumps", "-o", "json"}, args...)...)
	if err == nil {
		err = json.Unmarshal(out, &list)
	}
	return list, err
}

// bucket opens the bucket with the permissions of its owner.
func (f *fixture) bucket(t *testing.T) storage.Bucket {
	t.Helper()
	b, err := drivers.Open(t.Context(), f.store.URL())
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// storeModule stores a file with a build ID as the node handler does.
func (f *fixture) storeModule(t *testing.T, namespace, buildID string, content []byte) {
	t.Helper()
	m := storage.Module{Namespace: namespace, NamespaceUID: f.uid(t, namespace), BuildID: buildID}
	if err := storage.NewModules(f.bucket(t)).Put(t.Context(), m, bytes.NewReader(content), int64(len(content))); err != nil {
		t.Fatal(err)
	}
}

// names returns the names of the core dumps that kubectl lists.
func (f *fixture) names(t *testing.T, config string, args ...string) []string {
	t.Helper()
	out, err := f.kubectl(t, config, append([]string{"get", "coredumps", "-o", "name"}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(strings.ReplaceAll(out, "coredump.coredump.example.io/", ""))
}

// dumpPath returns the API path of the dumps of a pod.
func dumpPath(namespace, pod, query string) string {
	return fmt.Sprintf("%s/namespaces/%s/coredumpendpoints/%s/dump%s", api, namespace, pod, query)
}

// untar extracts an archive with tar and returns the SHA-256 of each core by its name in the
// archive.
func untar(t *testing.T, archive string, flag string) map[string]string {
	t.Helper()
	dir := t.TempDir()
	shell(t, dir, archive, "tar "+flag+" -xf -")
	sums := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasSuffix(path, ".json") {
			return err
		}
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		h := sha256.New()
		if _, err := io.Copy(h, file); err != nil {
			return err
		}
		rel, _ := filepath.Rel(dir, path)
		sums[rel] = hex.EncodeToString(h.Sum(nil))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return sums
}
