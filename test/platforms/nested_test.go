// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package platforms tests the Helm chart on imitations of the clusters that people try first: k3s,
// minikube with Docker, kind, Bottlerocket and Talos. Like a user, the tests only run helm, kubectl
// and the plugin. Run them with "make e2e-k3s", "make e2e-presets" and "make e2e-kind".
//
// Each test starts its own cluster of nested nodes, with the scripts in the directory node. A
// nested node has its own root and namespaces, and no route out. It needs root and cgroup v1, and
// can run beside other nodes. It ends with the test, also after a kill.
//
// The logs of the nodes are in _output/platforms. With COREDUMP_HOLD=1, a test keeps its nodes
// until Ctrl-C, and prints the command that enters them.
package platforms

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// waitTimeout is the timeout of each wait and each command. It is not an assertion.
const waitTimeout = 3 * time.Minute

// The sockets of the container runtimes.
const (
	containerdSocket = "/run/containerd/containerd.sock"
	k3sSocket        = "/run/k3s/containerd/containerd.sock"
	dockerSocket     = "/run/cri-dockerd.sock"
)

// platform describes a cluster.
type platform struct {
	// socket is the runtime of the kubelets. A containerd always answers on containerdSocket, as on
	// a machine with Docker.
	socket string
	// oldest selects the oldest supported version of Kubernetes.
	oldest bool
	// twoNodes adds node-2.
	twoNodes bool
	// cores lets the nodes dump cores and change the kernel settings. The test must hold the lock
	// of kerneltest.Configure.
	cores bool
	// mounts are directories that the node shares with this machine. They must not exist.
	mounts []string
}

// nested is a running cluster. Its commands run on node-1, in the top directory of the repository.
type nested struct {
	platform
	repo string
	// dir contains a directory for each node, and files for all of them.
	dir string
	// programs are the directories with the programs of the nodes.
	programs []string
	nodes    []string
	// stepFailed means that a step has already printed the state of the cluster.
	stepFailed bool
}

// start starts a cluster that ends with the test. It has the images of the chart and busybox, but
// no DNS server, StorageClass or volume.
func start(t *testing.T, p platform) *nested {
	t.Helper()
	repo, err := filepath.Abs("../..")
	required.NoError(t, err)
	c := &nested{platform: p, repo: repo, dir: filepath.Join(repo, "_output/platforms", t.Name()), programs: programs(t, p)}
	required.NoError(t, errors.Join(os.RemoveAll(c.dir), os.MkdirAll(c.dir, 0o755)))
	c.runNode(t)
	if p.twoNodes {
		c.runNode(t)
		c.connectNodes(t)
	}
	t.Cleanup(func() { c.hold(t) })
	c.startPart(t, "node-1", "apiserver")
	archives := writeImages(t, filepath.Join(c.dir, "images"))
	for _, node := range c.nodes {
		c.startRuntime(t, node, archives)
	}
	required.NoError(t, os.RemoveAll(filepath.Join(c.dir, "images")))
	c.awaitSuccess(t, "node-1", "kubectl", "get", "--raw=/readyz")
	c.startPart(t, "node-1", "controllers")
	for _, node := range c.nodes {
		c.startPart(t, node, "kubelet", p.socket)
	}
	for _, node := range c.nodes {
		c.awaitSuccess(t, "node-1", "kubectl", "wait", "--for=condition=Ready", "node/"+node)
	}
	c.awaitSuccess(t, "node-1", "kubectl", "get", "serviceaccount/default")
	t.Log("The cluster is ready")
	return c
}

// programs returns the directories with the programs of a platform. It skips the test if this
// machine cannot run the platform.
func programs(t *testing.T, p platform) []string {
	t.Helper()
	if os.Geteuid() != 0 {
		cannotRun(t, "nested nodes need root")
	}
	if _, err := os.Stat("/sys/fs/cgroup/memory/memory.limit_in_bytes"); err != nil {
		cannotRun(t, "nested nodes need cgroup v1")
	}
	if out, err := exec.Command("unshare", "--mount", "--pid", "--net", "--cgroup", "--fork", "true").CombinedOutput(); err != nil {
		cannotRun(t, fmt.Sprintf("nested nodes need namespaces: %v: %s", err, out))
	}
	for _, program := range []string{"ip", "openssl", "busybox", "xtables-legacy-multi"} {
		if _, err := exec.LookPath(program); err != nil {
			cannotRun(t, program+" is not installed: hack/install-deps.sh nested")
		}
	}
	dirs := filepath.SplitList(os.Getenv("COREDUMP_NESTED"))
	if len(dirs) == 0 {
		cannotRun(t, "the programs of nested nodes need Debian, micromamba and a target such as make e2e-k3s")
	}
	hasDocker := func(dir string) bool {
		_, err := os.Stat(filepath.Join(dir, "cri-dockerd"))
		return err == nil
	}
	if p.socket == dockerSocket && !slices.ContainsFunc(dirs, hasDocker) {
		cannotRun(t, "cri-dockerd is missing; make e2e-presets builds it")
	}
	if p.oldest {
		dirs = slices.Insert(dirs, 0, os.Getenv("COREDUMP_OLDCLUSTER"))
	}
	return append(dirs, os.Getenv("COREDUMP_CONTROLPLANE"), filepath.Dir(os.Getenv("COREDUMP_HELM")), os.Getenv("COREDUMP_BIN"))
}

// cannotRun skips the test. If the end-to-end tests are required, as with CI=true, the test fails.
func cannotRun(t *testing.T, why string) {
	t.Helper()
	if os.Getenv("COREDUMP_E2E") == "required" {
		t.Fatal("NOT TESTED:", why)
	}
	t.Skipf("=== SKIPPED, NOT PASSED: %s ===", why)
}

func (c *nested) script(file string) string {
	return filepath.Join(c.repo, "test/platforms/node", file)
}

// runNode starts the next node. The node ends with its standard input, so also with this process.
func (c *nested) runNode(t *testing.T) {
	t.Helper()
	number := strconv.Itoa(len(c.nodes) + 1)
	node := "node-" + number
	log, err := os.Create(filepath.Join(c.dir, node+".log"))
	required.NoError(t, err)
	defer log.Close()
	failure := func(err error) error {
		out, _ := os.ReadFile(log.Name())
		return fmt.Errorf("%w\n%s", err, out)
	}
	cmd := exec.Command(c.script("run.sh"), append([]string{c.dir, number, c.repo}, c.programs...)...)
	cmd.Env = []string{"PATH=" + strings.Join(c.programs, ":") + ":/usr/sbin:/usr/bin", "MOUNTS=" + strings.Join(c.mounts, " ")}
	if c.cores {
		cmd.Env = append(cmd.Env, "CORES=1")
	}
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C must not end it before its cleanup
	end, err := cmd.StdinPipe()
	required.NoError(t, err)
	required.NoError(t, cmd.Start())
	t.Cleanup(func() {
		if err := errors.Join(end.Close(), cmd.Wait()); err != nil {
			t.Errorf("%s has not ended cleanly: %v", node, failure(err))
		}
	})
	c.nodes = append(c.nodes, node)
	await(t, node+" to start", func(context.Context) error {
		if _, err := os.Stat(filepath.Join(c.dir, node, "pid")); err != nil {
			return failure(err)
		}
		return nil
	})
}

// connectNodes connects the bridges of the two nodes.
func (c *nested) connectNodes(t *testing.T) {
	t.Helper()
	pid := func(node string) string {
		text, err := os.ReadFile(filepath.Join(c.dir, node, "pid"))
		required.NoError(t, err)
		return strings.TrimSpace(string(text))
	}
	cmd := exec.CommandContext(t.Context(), "nsenter", "--net", "--target="+pid("node-1"),
		"ip", "link", "add", "cable", "type", "veth", "peer", "name", "cable", "netns", pid("node-2"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("failed to connect the nodes: %v\n%s", err, out)
	}
	for _, node := range c.nodes {
		c.mustRunOn(t, node, "ip", "link", "set", "cable", "master", "eth0", "up")
	}
}

// startPart runs node/start.sh.
func (c *nested) startPart(t *testing.T, node string, args ...string) {
	t.Helper()
	c.mustRunOn(t, node, append([]string{c.script("start.sh")}, args...)...)
}

func (c *nested) startContainerd(t *testing.T, node, socket string) {
	t.Helper()
	c.startPart(t, node, "containerd", socket)
	c.awaitSuccess(t, node, "ctr", "--address="+socket, "version")
}

// startRuntime starts the container runtime of a node, and loads image archives.
func (c *nested) startRuntime(t *testing.T, node string, archives []string) {
	t.Helper()
	c.startContainerd(t, node, containerdSocket)
	load := []string{"ctr", "--address=" + c.socket, "--namespace=k8s.io", "images", "import"}
	switch c.socket {
	case k3sSocket:
		c.startContainerd(t, node, k3sSocket)
	case dockerSocket:
		c.startPart(t, node, "dockerd")
		c.awaitSuccess(t, node, "docker", "version")
		c.startPart(t, node, "cri-dockerd")
		c.awaitSuccess(t, node, "test", "-S", dockerSocket)
		load = []string{"docker", "load", "--input"}
	}
	for _, archive := range archives {
		c.mustRunOn(t, node, append(load, archive)...)
	}
}

// writeImages creates a directory with an archive for each image, and returns the archives.
func writeImages(t *testing.T, dir string) (archives []string) {
	t.Helper()
	required.NoError(t, os.Mkdir(dir, 0o755))
	must := func(i image.Image, err error) image.Image {
		required.NoError(t, err)
		return i
	}
	images := map[string]image.Image{
		cluster.PauseImage:       must(cluster.Pause(t.Context(), dir, runtime.GOARCH)),
		cluster.QuickStartImage:  must(cluster.QuickStart(t.Context())),
		"test.invalid/busybox:1": must(cluster.Busybox(t.Context(), "sh", "sleep", "awk")),
	}
	for _, p := range image.Programs {
		i := must(p.Image(os.Getenv("COREDUMP_BIN"), runtime.GOARCH, image.Source{Version: image.Version}))
		images[image.Registry+"/"+p.Name+":"+image.Version] = i
	}
	for reference, i := range images {
		tag, err := name.NewTag(reference)
		required.NoError(t, err)
		i.Uncompressed = true
		archive := filepath.Join(dir, filepath.Base(tag.RepositoryStr())+".tar")
		required.NoError(t, image.WriteArchive(archive, []name.Tag{tag}, i))
		archives = append(archives, archive)
	}
	return archives
}

// hold waits for Ctrl-C if COREDUMP_HOLD is set.
func (c *nested) hold(t *testing.T) {
	if os.Getenv("COREDUMP_HOLD") == "" {
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	t.Logf("The cluster runs until Ctrl-C. To enter it:\n%s %s/node-1 bash", c.script("enter.sh"), c.dir)
	<-ctx.Done()
}

// runOn runs a command on a node, and returns its standard output and error. The error contains
// them, too.
func (c *nested) runOn(ctx context.Context, node string, command ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), waitTimeout+time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.script("enter.sh"), append([]string{filepath.Join(c.dir, node)}, command...)...)
	cmd.Dir = c.repo
	cmd.WaitDelay = time.Second // the command in the node outlives a killed nsenter
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%q failed on %s: %w\n%s", strings.Join(command, " "), node, err, out)
	}
	return string(out), err
}

func (c *nested) mustRunOn(t *testing.T, node string, command ...string) string {
	t.Helper()
	out, err := c.runOn(t.Context(), node, command...)
	required.NoError(t, err)
	return out
}

// run runs a command on node-1. Spaces separate its arguments.
func (c *nested) run(ctx context.Context, command string) (string, error) {
	return c.runOn(ctx, "node-1", strings.Fields(command)...)
}

func (c *nested) mustRun(t *testing.T, command string) string {
	t.Helper()
	return c.mustRunOn(t, "node-1", strings.Fields(command)...)
}

// awaitSuccess repeats a command until it succeeds.
func (c *nested) awaitSuccess(t *testing.T, node string, command ...string) {
	t.Helper()
	await(t, "a command to succeed", func(ctx context.Context) error {
		_, err := c.runOn(ctx, node, command...)
		return err
	})
}

// await calls check until it returns nil, and otherwise ends the test.
func await(t *testing.T, what string, check func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if err := cluster.Poll(ctx, check); err != nil {
		t.Fatalf("waited in vain for %s: %v", what, err)
	}
}
