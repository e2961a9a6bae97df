// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/cluster"
)

const (
	namespace = "shop"
	pod       = "checkout"
	container = "app"

	// minFree lets the node handler keep dumps on a disk that is nearly full.
	minFree = "--min-free=1%"

	// setUpTime is the maximum time until the cluster is ready. An idle machine needs a few
	// seconds.
	setUpTime = 3 * time.Minute
)

// demo contains the running programs and the credentials of the users.
type demo struct {
	dir     string
	out     io.Writer
	cluster *cluster.Cluster
	store   *cluster.Store
	system  *cluster.System
	handler *cluster.NodeHandler
	program string // crashes
	debug   string // command that opens the dump in a debugger
	// coreName is the pattern of core(5) for the names of cores. setPattern reports whether the
	// demo sets core_pattern to it.
	coreName   string
	setPattern bool
	// alice and mallory are paths of kubeconfigs. Alice can download the dumps of the namespace,
	// Mallory only those of another one.
	alice, mallory string
}

// setUp starts the cluster, the store and the programs, and creates the users.
func (d *demo) setUp(ctx context.Context) (err error) {
	if err := d.readPattern(); err != nil {
		return err
	}
	repo, err := os.Getwd()
	if err != nil {
		return err
	}
	executable, err := os.Executable()
	if err != nil {
		return err
	}
	d.program = filepath.Join(filepath.Dir(executable), "crasher")
	var missing []error
	need := func(name string) string {
		v := os.Getenv(name)
		if v == "" {
			missing = append(missing, fmt.Errorf("%s is not set (make demo sets it)", name))
		}
		return v
	}
	bin := need("COREDUMP_BIN")
	assets := need("COREDUMP_CONTROLPLANE")
	s3 := need("COREDUMP_S3SERVER")
	if len(missing) > 0 {
		return errors.Join(missing...)
	}
	if bin, err = filepath.Abs(bin); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, setUpTime, fmt.Errorf("not ready after %s", setUpTime))
	defer cancel()

	d.say("Starting etcd, kube-apiserver, an S3 server and this project below %s", d.dir)
	if d.cluster, err = cluster.Start(ctx, cluster.Options{Dir: d.dir, Assets: assets}); err != nil {
		return err
	}
	if d.store, err = cluster.StartStore(ctx, filepath.Join(d.dir, "s3"), s3, filepath.Join(repo, "artifacts", "s3", "bucket-policy.json")); err != nil {
		return err
	}
	if d.system, err = cluster.Install(ctx, d.cluster, d.store, bin, repo); err != nil {
		return err
	}
	if _, err = d.system.StartAPIServer(ctx); err != nil {
		return err
	}
	d.handler, err = d.system.StartNodeHandler(ctx, d.mkdir("dumps"),
		minFree, "--settle=2s", "--core-name-template="+d.coreName)
	if err != nil {
		return err
	}
	return d.createTenants(ctx)
}

// readPattern decides how the kernel names cores. The demo uses the value of core_pattern if it
// cannot set it. hack/demo.sh has checked that this value is a file name.
func (d *demo) readPattern() error {
	const file = "/proc/sys/kernel/core_pattern"
	if unix.Access(file, unix.W_OK) == nil {
		d.coreName = "core-%e-%t-%p-%s"
		d.setPattern = true
		return nil
	}
	pattern, err := os.ReadFile(file)
	d.coreName = strings.TrimSpace(string(pattern))
	return err
}

// createTenants creates a pod, and two users with the role coredump-downloader in different
// namespaces.
func (d *demo) createTenants(ctx context.Context) (err error) {
	admin := func(args ...string) {
		if err == nil {
			_, err = d.cluster.Kubectl(ctx, d.cluster.Admin, args...)
		}
	}
	for user, ns := range map[string]string{"alice": namespace, "mallory": "office"} {
		admin("create", "namespace", ns)
		admin("create", "rolebinding", "-n", ns, user, "--clusterrole=coredump-downloader", "--user="+user)
	}
	admin("run", pod, "-n", namespace, "--image=shop/checkout:1.4", "--labels=app=checkout",
		"--overrides={\"spec\":{\"nodeName\":\"node-1\",\"containers\":[{\"name\":\""+container+"\",\"image\":\"shop/checkout:1.4\"}]}}")
	if err != nil {
		return err
	}
	if d.alice, err = d.cluster.Kubeconfig("alice"); err != nil {
		return err
	}
	d.mallory, err = d.cluster.Kubeconfig("mallory")
	return err
}

func (d *demo) mkdir(name string) string {
	path := filepath.Join(d.dir, name)
	_ = os.MkdirAll(path, 0o755) // an error appears when the directory is used
	return path
}

// stop stops the programs in reverse order.
func (d *demo) stop() {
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

// say prints a comment between the commands.
func (d *demo) say(format string, args ...any) {
	fmt.Fprintf(d.out, "\n# "+format+"\n", args...)
}
