// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/generated/clientset/versioned"
	"example.io/coredump/test/cluster"
)

const (
	// binDir contains copies of the programs, so that a build during the run changes nothing.
	binDir   = dir + "/bin"
	hostDir  = dir + "/h"
	dumpDir  = dir + "/dumps"
	spoolDir = dumpDir + "/.spool"
	storeDir = dir + "/store"
	// storeSize is the size of the file system of the store.
	storeSize = "size=1g"
	// user may download the dumps of the namespaces of the rounds.
	user = "alice"
)

// soak contains what all rounds share.
type soak struct {
	*cluster.System
	// handler and server are the current processes of nodehandler and apiserver.
	handler, server *cluster.Process
	// kubeconfig and client have the identity of user.
	kubeconfig string
	client     versioned.Interface
	// random is the source of the seeds of all goroutines.
	random  *rand.Rand
	faults  *tally
	crashes atomic.Uint64
	// spaceChanges is odd while disturbSpace fills the spool.
	spaceChanges atomic.Uint64
}

// start starts all servers, and waits until the kernel passes crashes to corepipe.
func (s *soak) start(ctx context.Context) error {
	ctx, cancel := bounded(ctx)
	defer cancel()
	for _, step := range []func(context.Context) error{prepareFiles, s.startCluster, s.createUser, s.startServer, s.startHandler} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return s.handler.WaitFor(ctx, func(context.Context) error {
		pattern, err := os.ReadFile("/proc/sys/kernel/core_pattern")
		if err == nil && !strings.Contains(string(pattern), hostDir) {
			err = fmt.Errorf("core_pattern is %q, want a program in %s", pattern, hostDir)
		}
		return err
	})
}

func prepareFiles(ctx context.Context) error {
	bin := os.Getenv("COREDUMP_BIN")
	if bin == "" {
		return errors.New("the variables of hack/test-env.sh are not set: use make soak")
	}
	if err := errors.Join(os.CopyFS(binDir, os.DirFS(bin)), os.Mkdir(dumpDir, 0o755), os.Mkdir(storeDir, 0o700)); err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, "gcc", "-o", program, "test/soak/testdata/process.c").CombinedOutput(); err != nil {
		return fmt.Errorf("gcc: %w: %s", err, out)
	}
	if err := unix.Mount("soak", storeDir, "tmpfs", 0, storeSize); err != nil {
		return fmt.Errorf("mount a tmpfs for the store: %w", err)
	}
	return os.Symlink(dir+"/s3server.log", storeDir+"/s3server.log") // outlives the mount
}

func (s *soak) startCluster(ctx context.Context) error {
	store, err := cluster.StartStore(ctx, storeDir, os.Getenv("COREDUMP_S3SERVER"), "artifacts/s3/bucket-policy.json")
	if err != nil {
		return err
	}
	control, err := cluster.Start(ctx, cluster.Options{Dir: dir, Assets: os.Getenv("COREDUMP_CONTROLPLANE")})
	if err != nil {
		return err
	}
	repo, err := os.Getwd()
	if err != nil {
		return err
	}
	s.System, err = cluster.Install(ctx, control, store, binDir, repo)
	return err
}

func (s *soak) createUser(context.Context) (err error) {
	if s.kubeconfig, err = s.Cluster.Kubeconfig(user); err != nil {
		return err
	}
	config, err := s.Cluster.Config(s.kubeconfig)
	if err != nil {
		return err
	}
	s.client, err = versioned.NewForConfig(config)
	return err
}

func (s *soak) startServer(ctx context.Context) (err error) {
	s.server, err = s.StartAPIServer(ctx, "--record-cache-size=4Mi")
	return err
}

// startHandler starts the node handler, and waits until it is ready. Only the annotations of pods
// limit the dumps. s.handler is nil if the process has not started.
func (s *soak) startHandler(ctx context.Context) error {
	h, err := s.StartNodeHandler(ctx, dumpDir, "--capture=pipe", "--force-core-pattern", "--host-dir="+hostDir,
		"--corepipe="+binDir+"/corepipe", "--cri-endpoint=unix://"+dir+"/no-runtime", "--pod-logs=", "--cgroup-root=",
		fmt.Sprint("--spool-size=", spoolSize), "--min-free=64Mi", "--retry-max-backoff=2s", "--max-captures=64", "--core-pipe-limit=64",
		"--max-per-hour=1000000", "--max-per-stack-per-hour=1000000", "--max-per-namespace-per-hour=0")
	s.handler = nil
	if h != nil {
		s.handler = h.Process
	}
	return err
}

// kubectl runs kubectl as an administrator.
func (s *soak) kubectl(ctx context.Context, args ...string) error {
	_, err := s.Cluster.Kubectl(ctx, s.Cluster.Admin, args...)
	return err
}

// newRandom returns a generator for one goroutine.
func (s *soak) newRandom() *rand.Rand { return rand.New(rand.NewPCG(s.random.Uint64(), 0)) }

func bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, *waitTimeout, fmt.Errorf("still wrong after %s", *waitTimeout))
}

// sleep reports whether the duration has passed before the end of ctx.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// around returns a random duration with the given average.
func around(random *rand.Rand, average time.Duration) time.Duration {
	return time.Duration(random.Float64() * 2 * float64(average))
}
