// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/test/scale"
)

// overloadTime is the minimum time of the load. It exceeds the timeout of a request.
const overloadTime = 65 * time.Second

// refusalText matches what the plugin prints if the server refuses a request.
var refusalText = regexp.MustCompile(`too many|too large|memory`)

// checkAnswered is check, but accepts a refusal if mayRefuse is set. A timeout is no refusal.
func (m *model) checkAnswered(what string, err error, mayRefuse bool) {
	if err == nil {
		return
	}
	refused := apierrors.IsRequestEntityTooLargeError(err) || apierrors.IsTooManyRequests(err) ||
		errors.Is(err, scale.ErrSkipped) || refusalText.MatchString(err.Error())
	if refused && mayRefuse {
		progress("refused: %s: %v", what, err)
		return
	}
	m.check(what, err)
}

// underLoad calls commands beside a watch of all namespaces and a client like Argo CD, and reports
// the memory of the server. Unless the server may refuse them, it waits until these clients have
// listed everything, and have received a new crash.
func (m *model) underLoad(ctx context.Context, mayRefuse bool, commands func()) {
	load, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	var running, waiting sync.WaitGroup
	start := func(name string, client func(served func()) error) {
		waiting.Add(1)
		served := sync.OnceFunc(waiting.Done)
		running.Go(func() {
			defer served()
			if err := client(served); !errors.Is(load.Err(), context.Canceled) {
				m.checkAnswered(name, err, mayRefuse)
			}
		})
	}
	start("list --watch -A", func(served func()) error { return m.watch(load, "-A", served) })
	if mayRefuse {
		start("list --watch -n big", func(served func()) error { return m.watch(load, "--namespace="+scale.Big, served) })
	}
	for _, resource := range []string{"coredumps", "coredumpendpoints", "crashgroups", "podcrashes"} {
		start("list and watch of "+resource, func(served func()) error { return m.mirror(load, resource, served) })
	}
	commands()
	if !mayRefuse {
		waiting.Wait()
	}
	cancel()
	running.Wait()
	_, ended := peakMiB(m.server.PID())
	m.check("apiserver has ended", ended)
	m.report("_rss_apiserver_mib", float64(m.apiserver.peak.Load()))
}

// watch runs list --watch until ctx ends, and calls served when it prints a crash.
func (m *model) watch(ctx context.Context, scope string, served func()) error {
	cmd := m.command(ctx, "list", "--watch", "--since=10m", scope)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	cmd.Stdout = onCrash(served)
	err := cmd.Run()
	return fmt.Errorf("the watch has ended (%v): %s", err, tail(stderr.String()))
}

// onCrash is a writer that calls the function for output with the name of a crash.
type onCrash func()

func (f onCrash) Write(p []byte) (int, error) {
	if strings.Contains(string(p), ".app.") {
		f()
	}
	return len(p), nil
}

// besideLargeRequests runs all commands for the largest namespace at once. Each must end with an
// answer or a refusal. It repeats those for a small one meanwhile, for at least overloadTime, and
// reports the longest time of these.
func (m *model) besideLargeRequests(ctx context.Context, small scale.Namespace) {
	var running sync.WaitGroup
	for _, c := range clusterCommands {
		running.Go(func() {
			_, err := c.run(m, ctx, m.size.Namespaces[0])
			m.checkAnswered(c.name[1:], err, true)
		})
	}
	large, ended := context.WithCancel(ctx)
	defer ended()
	time.AfterFunc(overloadTime, func() {
		running.Wait()
		ended()
	})
	var longest time.Duration
	every(large, 10*time.Second, func() {
		for _, c := range namespaceCommands {
			took, err := c.run(m, ctx, small)
			m.check(c.name[1:]+" in "+small.Name, err)
			longest = max(longest, took)
		}
	})
	m.report("_small_namespace_s", longest.Seconds())
}
