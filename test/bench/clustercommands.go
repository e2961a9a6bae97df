// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"example.io/coredump/test/pty"
	"example.io/coredump/test/scale"
)

// commandTimeout ends a command that hangs.
const commandTimeout = 10 * time.Minute

// clusterCommand runs the plugin for a namespace, checks its output, and returns its time.
type clusterCommand struct {
	name string
	// first and repeated are the limits in seconds.
	first, repeated float64
	run             func(*model, context.Context, scale.Namespace) (time.Duration, error)
}

var (
	namespaceCommands = []clusterCommand{
		{"_info", 3, 2, (*model).info}, {"_first_rows", 3, 2, (*model).firstRows},
		{"_gate", 10, 3, (*model).gate}, {"_groups", 10, 3, (*model).groups},
	}
	allGroupsCommand = clusterCommand{"_all_groups", 60, 15, (*model).allGroups}
	clusterCommands  = append(namespaceCommands, allGroupsCommand)
)

func (m *model) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, m.plugin, args...)
	cmd.Env = []string{"KUBECONFIG=" + m.Admin, "HOME=" + m.Dir, "NO_COLOR=1"}
	return cmd
}

// output runs the plugin, and returns its output with that for errors.
func (m *model) output(ctx context.Context, args ...string) (string, time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	start := time.Now()
	out, err := m.command(ctx, args...).CombinedOutput()
	took := time.Since(start)
	progress("%7.2fs %s", took.Seconds(), strings.Join(args, " "))
	if err != nil {
		err = fmt.Errorf("%w: %s", err, tail(string(out)))
	}
	return string(out), took, err
}

// checkNewest returns an error unless the output has a crash that was the newest one of the first
// workloads at some time since the request.
func (m *model) checkNewest(out string, n scale.Namespace, workloads int, requested time.Time) error {
	for t := requested; !t.After(m.bucket.Now()); t = t.Add(time.Second) {
		if strings.Contains(out, m.bucket.Newest(n, workloads, t)) {
			return nil
		}
	}
	return fmt.Errorf("the output lacks the newest crash %s:\n%.700s", m.bucket.Newest(n, workloads, requested), out)
}

func (m *model) info(ctx context.Context, n scale.Namespace) (time.Duration, error) {
	requested := m.bucket.Now()
	out, took, err := m.output(ctx, "info", "deploy/"+scale.Workload(0), "-n", n.Name)
	if err == nil {
		err = m.checkNewest(out, n, 1, requested)
	}
	return took, err
}

func (m *model) gate(ctx context.Context, n scale.Namespace) (time.Duration, error) {
	out, took, err := m.output(ctx, "gate", "deploy/"+scale.Healthy, "-n", n.Name)
	if err == nil && !strings.Contains(out, "no crash") {
		err = fmt.Errorf("the output does not say that there was no crash: %s", tail(out))
	}
	return took, err
}

// firstRows returns the time until list has printed a crash in a terminal.
func (m *model) firstRows(ctx context.Context, n scale.Namespace) (took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	user, program, err := pty.New(250)
	if err != nil {
		return 0, err
	}
	defer user.Close()
	cmd := m.command(ctx, "list", "-n", n.Name)
	cmd.Stdin = program
	cmd.Stdout = program
	cmd.Stderr = program
	requested := m.bucket.Now()
	start := time.Now()
	err = cmd.Start()
	program.Close()
	if err != nil {
		return 0, err
	}
	var out strings.Builder
	for lines := bufio.NewScanner(user); lines.Scan(); { // until the program has ended
		if took == 0 && strings.Contains(lines.Text(), ".app.") {
			took = time.Since(start)
		}
		fmt.Fprintln(&out, lines.Text())
	}
	progress("%7.2fs list -n %s in a terminal", time.Since(start).Seconds(), n.Name)
	if err := cmd.Wait(); err != nil {
		return time.Since(start), fmt.Errorf("%w: %s", err, tail(out.String()))
	}
	return took, m.checkNewest(out.String(), n, n.Workloads, requested)
}

func (m *model) allGroups(ctx context.Context, _ scale.Namespace) (time.Duration, error) {
	return m.groups(ctx, scale.Namespace{})
}

// groups checks each count in the table of the groups. A namespace without a name stands for all.
func (m *model) groups(ctx context.Context, n scale.Namespace) (time.Duration, error) {
	scope := "--namespace=" + n.Name
	if n.Name == "" {
		scope = "-A"
	}
	requested := m.bucket.Now()
	out, took, err := m.output(ctx, "list", "--group", scope)
	if err == nil {
		err = m.bucket.CheckGroups(n.Name, requested, out)
	}
	return took, err
}
