// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

// Package integration tests the project from outside: real kubectl, tar and sha256sum with a real
// kube-apiserver and a real S3 server, the built programs, and the roles of artifacts/base. Run it
// with "make test-integration". With SHORT=1, as in CI, only the tests on the shared control plane
// run.
package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// waitTimeout is the timeout of each wait in this suite. It is not an assertion: an idle machine
// needs less than a tenth of it.
const waitTimeout = 2 * time.Minute

// fixture is shared by most tests: a control plane, a store, an apiserver and a nodehandler.
type fixture struct {
	dir     string
	repo    string
	bin     string
	assets  string
	s3      string
	cluster *cluster.Cluster
	store   *cluster.Store
	system  *cluster.System
	handler *cluster.NodeHandler
	// helmProgram replaces the program in COREDUMP_HELM.
	helmProgram string
}

var shared fixture

func TestMain(m *testing.M) {
	os.Exit(run(m))
}

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "coredump-test-integration-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	defer shared.stop()
	if err := shared.start(dir); err != nil {
		fmt.Fprintln(os.Stderr, "integration:", err)
		return 1
	}
	for _, credential := range shared.store.RootEnv() { // for fixture.bucket; those of all stores are equal
		name, value, _ := strings.Cut(credential, "=")
		os.Setenv(name, value)
	}
	return m.Run()
}

// start starts all parts with directories below dir.
func (f *fixture) start(dir string) error {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	if err := f.environment(dir); err != nil {
		return err
	}
	policy, err := f.writeAuditPolicy()
	if err != nil {
		return err
	}
	o := cluster.Options{Dir: dir, Assets: f.assets, AuditPolicy: policy}
	return f.up(ctx, o, "--presign-ttl=1m", "--watch-interval=200ms",
		"--authentication-kubeconfig=", "--authorization-kubeconfig=") // only releases up to 0.3.0 need them
}

func (f *fixture) environment(dir string) (err error) {
	f.dir = dir
	f.assets = os.Getenv("COREDUMP_CONTROLPLANE")
	f.s3 = os.Getenv("COREDUMP_S3SERVER")
	if f.assets == "" || f.s3 == "" || os.Getenv("COREDUMP_BIN") == "" {
		return fmt.Errorf("COREDUMP_BIN, COREDUMP_CONTROLPLANE and COREDUMP_S3SERVER must be set; make test-integration sets them")
	}
	if f.bin, err = filepath.Abs(os.Getenv("COREDUMP_BIN")); err != nil {
		return err
	}
	f.repo, err = filepath.Abs(filepath.Join("..", ".."))
	return err
}

// up starts all parts. args are additional arguments of apiserver.
func (f *fixture) up(ctx context.Context, o cluster.Options, args ...string) (err error) {
	if f.cluster, err = cluster.Start(ctx, o); err != nil {
		return err
	}
	policy := filepath.Join(f.repo, "artifacts", "s3", "bucket-policy.json")
	if f.store, err = cluster.StartStore(ctx, filepath.Join(o.Dir, "s3"), f.s3, policy); err != nil {
		return err
	}
	if f.system, err = cluster.Install(ctx, f.cluster, f.store, f.bin, f.repo); err != nil {
		return err
	}
	if _, err = f.system.StartAPIServer(ctx, args...); err != nil {
		return err
	}
	watched := filepath.Join(o.Dir, "dumps")
	if err = os.MkdirAll(watched, 0o755); err != nil {
		return err
	}
	f.handler, err = f.system.StartNodeHandler(ctx, watched, "--settle=1s")
	return err
}

// startAPIServer starts apiserver, and waits until kubectl knows its resources.
func (f *fixture) startAPIServer(ctx context.Context, t *testing.T) {
	t.Helper()
	_, err := f.system.StartAPIServer(ctx)
	required.NoError(t, err)
	// kubectl reads kube-apiserver's copy of the resource list. That copy is stale for up to a
	// minute if kube-apiserver has asked for the list while apiserver was stopped.
	required.NoError(t, cluster.Poll(ctx, func(ctx context.Context) error {
		_, err := f.cluster.Kubectl(ctx, f.cluster.Admin, "api-resources")
		return err
	}))
}

func (f *fixture) stop() {
	if f.system != nil {
		f.system.Stop()
	}
	if f.store != nil {
		f.store.Kill()
	}
	if f.cluster != nil {
		f.cluster.Stop()
	}
}

// separateFixture returns an empty fixture that is stopped after the test. It skips the test in a
// short run, because each control plane needs much CPU time.
func separateFixture(t *testing.T) *fixture {
	t.Helper()
	if testing.Short() {
		t.Skip("NOT TESTED: needs its own control plane; make test-integration runs this test without SHORT=1")
	}
	f := &fixture{}
	t.Cleanup(f.stop)
	return f
}

// newFixture starts a separate fixture for a test that stops or damages parts. Such tests can run
// in parallel. args are additional arguments of apiserver.
func newFixture(t *testing.T, o cluster.Options, args ...string) *fixture {
	t.Helper()
	f := separateFixture(t)
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	dir, err := os.MkdirTemp("", "coredump-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	o.Dir = dir
	o.Assets = shared.assets
	if err := f.environment(dir); err != nil {
		t.Fatal(err)
	}
	if err := f.up(ctx, o, args...); err != nil {
		t.Fatal(err)
	}
	return f
}

// newBareFixture starts a separate cluster without the project.
func newBareFixture(t *testing.T) *fixture {
	t.Helper()
	f := separateFixture(t)
	if err := f.environment(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	var err error
	if f.cluster, err = cluster.Start(t.Context(), cluster.Options{Dir: f.dir, Assets: f.assets}); err != nil {
		t.Fatal(err)
	}
	return f
}
