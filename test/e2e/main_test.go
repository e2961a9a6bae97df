// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package e2e tests the project on a node: pods of a real kubelet crash on the real kernel, the
// node handler runs as the DaemonSet of artifacts/, and gdb opens the downloaded dumps. Run it with
// "make e2e". order_test.go says which tests run at the same time, and which run in CI.
//
// The suite runs in its own network namespace, and restores core_pattern in any case
// (cluster.Isolated). With "make e2e-vm", the node is a virtual machine; see vm_test.go.
package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/test/cluster"
)

// waitTimeout is the timeout of each wait in this suite. It is not an assertion: an idle machine
// needs less than a tenth of it.
var waitTimeout = 2 * time.Minute

// dir contains all files of a run. The name is short because of the limit for socket paths, and
// fixed, so that a run finds the state of an earlier one.
var dir = "/tmp/coredump-test-e2e"

// fixture is shared by all tests: a cluster with one node, a store, and the deployed project.
type fixture struct {
	repo, bin  string
	helm, s3   string
	machine    cluster.Machine
	cluster    *cluster.Cluster
	node       *cluster.Node
	store      *cluster.Store
	deployment *cluster.Deployment
	// before contains the settings of the host before the installation, and beforeFiles the files
	// in hostDirs.
	before      string
	beforeFiles []string
	// building is held while an image is built, and protects languageFiles and loaded.
	building sync.Mutex
	// languageFiles is the result of languages.
	languageFiles map[string]string
	// loaded contains the names of the images that load has built.
	loaded []string
	// installing is held by shareInstallation. installed names its installation, until the next.
	installing sync.Mutex
	installed  string
	// namespaces is the number of calls of namespace.
	namespaces atomic.Int32
}

var shared fixture

func TestMain(m *testing.M) {
	if flag.Parse(); flag.Lookup("test.list").Value.String() != "" {
		os.Exit(m.Run())
	}
	selected, err := selectTests()
	if err != nil {
		fmt.Fprintln(os.Stderr, "e2e:", err)
		os.Exit(2)
	}
	tests := func() int { return runInOrder(m, selected) }
	if logs := os.Getenv("COREDUMP_VM_LOGS"); logs != "" { // set by hack/vm/run.sh
		os.Exit(runBesideGuest(tests, logs))
	}
	if err := cluster.Unsupported(); err != nil {
		skip(err)
	}
	code, err := cluster.Isolated(dir, func() int { return run(tests) })
	if errors.Is(err, cluster.ErrInUse) {
		skip(err)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "e2e:", err)
	}
	os.Exit(code)
}

// skip prints why no test runs. If the suite is required, it fails.
func skip(why error) {
	fmt.Fprintf(os.Stderr, "=== SKIPPED, NOT PASSED: no tests of the node: %v ===\n", why)
	if os.Getenv("COREDUMP_E2E") == "required" {
		os.Exit(1)
	}
	os.Exit(0)
}

// runBesideGuest runs the tests with the node in the virtual machine.
func runBesideGuest(tests func() int, logs string) int {
	dir = os.TempDir()
	waitTimeout *= 3 // the guest needs more than a minute to start ten pods
	shared.machine = cluster.Guest
	code := 1
	err := cluster.ConnectGuest()
	if err == nil {
		code = run(tests)
		err = cluster.CopyLogs(dir, logs)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "e2e:", err)
		return 1
	}
	return code
}

// run starts the fixture, and returns the exit code of the tests.
func run(tests func() int) int {
	defer shared.stop()
	ctx, cancel := context.WithTimeout(context.Background(), 5*waitTimeout)
	defer cancel()
	if err := shared.start(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "e2e:", err)
		return 1
	}
	for _, credential := range shared.store.RootEnv() { // for storeCrash
		name, value, _ := strings.Cut(credential, "=")
		os.Setenv(name, value)
	}
	return tests()
}

func (f *fixture) start(ctx context.Context) (err error) {
	var missing []string
	env := func(name string) string {
		value := os.Getenv(name)
		if value == "" {
			missing = append(missing, name)
		}
		return value
	}
	f.bin = env("COREDUMP_BIN")
	f.helm = env("COREDUMP_HELM")
	controlplane := env("COREDUMP_CONTROLPLANE")
	f.s3 = env("COREDUMP_S3SERVER")
	assets := cluster.NodeAssets{Node: env("COREDUMP_NODE")}
	if f.machine == cluster.Local {
		assets.Containerd = env("COREDUMP_CONTAINERD")
		assets.Runc = env("COREDUMP_RUNC")
		assets.CNI = env("COREDUMP_CNI")
	}
	if missing != nil {
		return fmt.Errorf("%v must be set; make e2e sets them", missing)
	}
	if f.repo, err = filepath.Abs(filepath.Join("..", "..")); err != nil {
		return err
	}
	began := time.Now()
	step := func(what string) {
		fmt.Fprintf(os.Stderr, "%6.1fs %s\n", time.Since(began).Seconds(), what)
	}
	options := cluster.Options{Dir: dir, Assets: controlplane, Node: true}
	if os.Getenv("COREDUMP_BACKOFF") != "" { // the kubelet's default, with which ten restarts need 20 minutes
		options.MaxBackOff = 5 * time.Minute
		waitTimeout += options.MaxBackOff
	}
	if f.cluster, err = cluster.Start(ctx, options); err != nil {
		return err
	}
	step("the control plane is ready")
	if f.node, err = cluster.StartNode(ctx, f.cluster, f.machine, assets); err != nil {
		return err
	}
	step("the node is ready")
	policy := filepath.Join(f.repo, "artifacts", "s3", "bucket-policy.json")
	if f.store, err = cluster.StartStoreAt(ctx, cluster.NodeAddress, filepath.Join(dir, "s3"), f.s3, policy); err != nil {
		return err
	}
	if err = f.countCrashes(ctx, began.Add(-60*24*time.Hour)); err != nil {
		return err
	}
	if err = f.crashers(ctx); err != nil {
		return err
	}
	step("images are loaded")
	if f.machine == cluster.Local { // replaces the pattern of the machine; the guest keeps systemd-coredump
		if err = errors.Join(os.MkdirAll(hostCores(), 0o755), setPattern(hostPattern()), cluster.ShareMounts()); err != nil {
			return err
		}
	}
	f.before = hostSettings()
	f.beforeFiles = hostFiles()
	if f.machine == cluster.Guest {
		f.deployment, err = cluster.DeployChart(ctx, f.node, f.store, f.bin, f.repo, f.helm, pipe.overlay())
	} else {
		f.deployment, err = cluster.Deploy(ctx, f.node, f.store, f.bin, f.repo, pipe.overlay())
	}
	step("coredump is deployed")
	return err
}

func (f *fixture) stop() {
	if f.store != nil {
		f.store.Kill()
	}
	if f.cluster != nil {
		f.cluster.Stop()
	}
}
