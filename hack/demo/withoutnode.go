// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"example.io/coredump/test/cluster"
)

const (
	// crashedPod exists only in the API, because no kubelet runs.
	crashedPod = "checkout"

	infoCommand = "kubectl coredump info " + crashedPod + " -n " + namespace + " --symbol-path=crasher"
)

// runWithoutNode runs the programs as processes of the current user, below a temporary directory.
func runWithoutNode(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "coredump-demo-")
	if err != nil {
		return err
	}
	remove, err := removeAtEnd(dir)
	if err != nil {
		return err
	}
	defer remove()
	d := &smallDemo{dir: dir}
	defer d.stop()
	if err := d.start(ctx); err != nil {
		return err
	}
	if err := d.show(ctx); err != nil {
		return err
	}
	if os.Getenv("DEMO_EXIT") != "" {
		sayNextStep()
		return nil
	}
	config, err := d.cluster.Kubeconfig(developer)
	if err := errors.Join(err, giveToUser(dir)); err != nil {
		return err
	}
	say("Try it in another terminal:\nexport PATH=%q KUBECONFIG=%q\ncd %q\n%s --all\n",
		programDirs(d.system)+":$PATH", config, d.mkdir(developer), infoCommand)
	sayNextStep()
	<-ctx.Done()
	return nil
}

// removeAtEnd removes dir when the caller calls remove, or when this process is killed.
func removeAtEnd(dir string) (remove func(), err error) {
	// The second attempt is for files that the servers wrote while the kernel ended them.
	cmd := exec.Command("sh", "-c", `cat; rm -rf "$0" || { sleep 1; rm -rf "$0"; }`, dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	return func() {
		in.Close()
		_ = cmd.Wait()
	}, cmd.Start()
}

// smallDemo contains the running programs of the demo without a node.
type smallDemo struct {
	dir     string
	cluster *cluster.Cluster
	store   *cluster.Store
	system  *cluster.System
	handler *cluster.NodeHandler
}

// start starts the cluster, the store and the programs, and creates the tenants and the pod.
func (d *smallDemo) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stageTime)
	defer cancel()
	repo, err := os.Getwd()
	if err != nil {
		return err
	}
	say("Starting etcd, kube-apiserver, an S3 server and this project below %s", d.dir)
	d.cluster, err = cluster.Start(ctx, cluster.Options{Dir: d.dir, Assets: os.Getenv("COREDUMP_CONTROLPLANE")})
	if err != nil {
		return err
	}
	if d.store, err = cluster.StartStore(ctx, d.mkdir("s3"), os.Getenv("COREDUMP_S3SERVER"), bucketPolicy); err != nil {
		return err
	}
	if d.system, err = cluster.Install(ctx, d.cluster, d.store, os.Getenv("COREDUMP_BIN"), repo); err != nil {
		return err
	}
	if _, err = d.system.StartAPIServer(ctx); err != nil {
		return err
	}
	if d.handler, err = d.system.StartNodeHandler(ctx, d.mkdir("dumps"), minFree, "--settle=2s"); err != nil {
		return err
	}
	// kube-controller-manager adds the last two roles to view, but it may be missing.
	if err := createTenants(ctx, d.cluster, "view", "system:aggregate-to-view", "coredump-log-reader"); err != nil {
		return err
	}
	const image = shopImage + goodVersion
	spec := fmt.Sprintf(`{"spec": {"nodeName": "node-1", "containers": [{"name": %q, "image": %q}]}}`, container, image)
	_, err = d.cluster.Kubectl(ctx, d.cluster.Admin, "run", crashedPod, "-n", namespace, "--image="+image, "--overrides="+spec)
	return err
}

// show follows a core from the watched directory to the tenant's debugger.
func (d *smallDemo) show(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stageTime)
	defer cancel()
	work := d.mkdir(developer)
	core, arch, err := getCore(ctx, work)
	if err != nil {
		return err
	}
	if err := d.upload(ctx, core); err != nil {
		return err
	}
	asDeveloper, err := newShell(d.system, developer, work)
	if err != nil {
		return err
	}
	if err := showLifecycle(ctx, d.system, asDeveloper, crashedPod, len(coreNames)); err != nil {
		return err
	}
	sum := fmt.Sprintf("%x", sha256.Sum256(core))
	err = asDeveloper.show(ctx, step{
		sentence: "The plugin also downloads the core. The SHA-256 of the original begins with " + sum[:12] + ".",
		command:  "kubectl coredump download " + crashedPod + " -n " + namespace + " && sha256sum *.core",
		shows:    sum,
	}, step{
		sentence: "info shows why it crashed. Without a node, --symbol-path supplies the names of the functions.",
		command:  infoCommand,
		shows:    "checkout at ",
	})
	if err != nil {
		return err
	}
	if arch != runtime.GOARCH {
		say("Skipped gdb, because the recorded core is for %s.", arch)
		return nil
	}
	return asDeveloper.show(ctx, step{
		sentence: "debug opens the core in gdb.",
		command:  "kubectl coredump debug " + crashedPod + " -n " + namespace + " --executable=crasher -- -batch -ex backtrace",
		shows:    "checkout (",
		needs:    "gdb",
	})
}

// coreNames are the names of the copies of the core, so that gc has one to remove.
var coreNames = []string{"core-older", "core-newer"}

// upload copies a core to the pod's directory, and blocks until the node handler has stored it.
func (d *smallDemo) upload(ctx context.Context, core []byte) error {
	dir := d.mkdir(filepath.Join("dumps", namespace, crashedPod, container))
	say("The demo copies it twice to the directory that the node handler watches, as if a pod had crashed twice:")
	for i, name := range coreNames {
		path := filepath.Join(dir, name)
		fmt.Println(path)
		if err := os.WriteFile(path, core, 0o600); err != nil {
			return err
		}
		written := time.Now()
		if _, err := awaitCores(ctx, d.store, crashedPod, i+1); err != nil {
			return fmt.Errorf("%w\nnodehandler:\n%s", err, d.handler.Tail())
		}
		time.Sleep(time.Second - time.Since(written)) // the keys contain the time in seconds
	}
	return nil
}

func (d *smallDemo) mkdir(name string) string {
	path := filepath.Join(d.dir, name)
	_ = os.MkdirAll(path, 0o755) // an error appears when the directory is used
	return path
}

// stop stops the programs in reverse order.
func (d *smallDemo) stop() {
	if d.system != nil {
		d.system.Stop()
	}
	if d.store != nil {
		d.store.Kill()
	}
	if d.cluster != nil {
		d.cluster.Stop()
	}
}
