// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/test/checkout"
	"example.io/coredump/test/cluster"
)

// rehearsal is a release in a local registry. dir contains its files.
type rehearsal struct {
	registry, dir string
}

// TestRelease publishes a signed release for one platform. It then verifies and installs the
// release with the commands of the documents, and reads a crash with the plugin of its archive.
func TestRelease(t *testing.T) {
	f := &shared
	step := stopwatch(t)
	r := f.rehearse(t)
	step("release")
	r.sh(t, r.documented(t, "releasing.md", "cosign verify"))
	r.checkOwnImagesHaveNoDigests(t)

	f.removeDeployment(t)
	f.loadQuickStart(t)
	t.Cleanup(func() {
		_, _ = f.cluster.Helm(context.WithoutCancel(t.Context()), f.helm, "uninstall", "coredump", "--wait")
	})
	r.sh(t, r.documented(t, "install/trial.md", "oci://")+" --plain-http --wait --set=nodehandler.extraArgs={"+minFree+"}")
	f.admin(t, "wait", "--for=condition=Available", "apiservice/v1alpha1.coredump.example.io", "--timeout=2m")
	step("install")
	workloads := f.admin(t, "get", "daemonsets,deployments,cronjobs", "-n", cluster.SystemNamespace, "-o=wide")
	for _, program := range []string{"apiserver", "gc", "nodehandler"} {
		want := strings.Replace(r.sh(t, "grep /"+program+"@ digests.txt"), "@", ":"+image.Version+"@", 1)
		if !strings.Contains(workloads, want) {
			t.Errorf("no workload has the image %s:\n%s", want, workloads)
		}
	}

	r.sh(t, "tar -xzf kubectl-coredump-linux-"+runtime.GOARCH+".tar.gz")
	await(t, func(context.Context) error { // kube-apiserver publishes the version some time after the API
		if got := r.sh(t, "kubectl coredump version || true"); strings.Count(got, image.Version) < 2 {
			return fmt.Errorf("the plugin and the server do not both have the version %s:\n%s", image.Version, got)
		}
		return nil
	})
	r.sh(t, "kubectl coredump version") // must exit with 0
	ns := f.namespace(t, "release")
	f.create(t, pipe, crashing(ns, "first", "/crash"))
	await(t, func(context.Context) error {
		if got := r.sh(t, "kubectl coredump list -n "+ns+" || true"); !strings.Contains(got, "first.app.") {
			return fmt.Errorf("the released plugin does not list the crash:\n%s", got)
		}
		return nil
	})
	step("list a crash")
}

// rehearse runs "make release" in a clone, and deletes the clone.
func (f *fixture) rehearse(t *testing.T) rehearsal {
	t.Helper()
	server := httptest.NewTestServer(t, registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	server.Start()
	r := rehearsal{registry: server.Listener.Addr().String() + "/coredump", dir: t.TempDir()}
	clone := checkout.Clone(t, f.repo)
	t.Setenv("COSIGN_PASSWORD", "rehearsal")
	t.Setenv("DOCKER_CONFIG", r.dir)
	r.sh(t, "cosign generate-key-pair")
	build := fmt.Sprintf("make -C %s REGISTRY=%s ARCH=%s PLATFORMS=linux-%[3]s COSIGN_KEY=$PWD/cosign.key VERSION=%s ",
		clone, r.registry, runtime.GOARCH, image.Version)
	r.sh(t, build+"release MANUAL_URL=https://example.com/manual")
	for _, target := range []string{"release", "push"} {
		if got := r.sh(t, "! "+build+target); !strings.Contains(got, "already released") {
			t.Errorf("make %s does not say that the version is released:\n%s", target, got)
		}
	}
	r.sh(t, "mv "+clone+"/_output/releases/*/* .; ls coredump.yaml NOTES.md gc-*.spdx.json")
	if err := os.RemoveAll(clone); err != nil {
		t.Fatal(err)
	}
	return r
}

// checkOwnImagesHaveNoDigests checks values that select other images than those of the release.
func (r rehearsal) checkOwnImagesHaveNoDigests(t *testing.T) {
	t.Helper()
	for value, want := range map[string]string{
		"image.tag=v0.1.0":                 r.registry + "/gc:v0.1.0\n",
		"image.registry=" + image.Registry: image.Registry + "/gc:" + image.Version + "\n",
	} {
		got := r.sh(t, "helm template coredump-*.tgz --set=quickStart.enabled=true,tls.certManager=true,"+value)
		if !strings.Contains(got, want) {
			t.Errorf("with %s, the released chart does not use the image %s", value, want)
		}
	}
}

// documented returns the first code block of a page that contains a text, for this registry.
func (r rehearsal) documented(t *testing.T, page, text string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(shared.repo, "docs", page))
	block := regexp.MustCompile("```\\w+\n([^`]*" + text + "[^`]*)\n```").FindSubmatch(content)
	if block == nil {
		t.Fatalf("%s has no commands with %q: %v", page, text, err)
	}
	return strings.ReplaceAll(string(block[1]), "registry.example.com/coredump", r.registry)
}

// sh runs a script in the directory of the release, as the administrator of the cluster.
func (r rehearsal) sh(t *testing.T, script string) string {
	t.Helper()
	f := &shared
	cosign := os.Getenv("COREDUMP_COSIGN")
	path := []string{r.dir, f.cluster.Assets, filepath.Dir(f.helm), filepath.Dir(cosign), os.Getenv("PATH")}
	return strings.TrimSpace(mustRun(t, "env", "--chdir="+r.dir, "PATH="+strings.Join(path, ":"),
		"KUBECONFIG="+f.cluster.Admin, "KUBECACHEDIR="+r.dir, "HELM_CACHE_HOME="+r.dir, "sh", "-ec", script))
}
