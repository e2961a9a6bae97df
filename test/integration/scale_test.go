// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"cmp"
	"context"
	"fmt"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
	"example.io/coredump/test/scale"
)

// loopCases are namespaces whose first workload is the same crash loop.
var loopCases = []scale.Namespace{
	{Name: "young", Workloads: 2, Age: 3 * scale.Day},
	{Name: "old", Workloads: 2, Age: 29 * scale.Day},
	{Name: "crowded", Workloads: 6, Age: 3 * scale.Day},
}

// loopCommand is a command of the plugin. Each has its own namespaces, which the server has not
// read before.
type loopCommand struct {
	name, args string
	// wholeNamespace is set if the command also concerns the neighbors.
	wholeNamespace bool
	// readAhead is the number of records that the server may or may not read before a page is full.
	readAhead int
	// want is a part of the output. If it is empty, that is the ID of the newest crash.
	want string
}

var loopCommands = []loopCommand{
	{name: "gate-healthy", args: "gate deploy/healthy", want: "no crash"},
	{name: "gate-loop", args: "gate deploy/web000", want: "10 new pods crash with Error"},
	{name: "info", args: "info deploy/web000", readAhead: 32},
	{name: "list", args: "list deploy/web000"},
	{name: "list-bare-name", args: "list web000"},
	{name: "groups", args: "list --group", wholeNamespace: true},
}

// check returns an error if the output is wrong.
func (c loopCommand) check(b *scale.Bucket, n scale.Namespace, out string) error {
	if c.wholeNamespace {
		return b.CheckGroups(n.Name, b.Now(), out)
	}
	if c.name == "info" && !strings.Contains(out, scale.LogLine) {
		return fmt.Errorf("the output lacks the line %q of a stored log:\n%.2000s", scale.LogLine, out)
	}
	if want := cmp.Or(c.want, b.Newest(n, 1, b.Now())); !strings.Contains(out, want) {
		return fmt.Errorf("the output lacks %q:\n%.2000s", want, out)
	}
	return nil
}

// The last run of gc was an hour ago, so each pod has records that no history counts. The clock of
// the bucket stands still. The bucket begins with few records, so it is
// TestFastForwardLeavesWhatHourlyRunsLeave in package scale that fails if gc keeps old ones.
func TestRequestsGrowNeitherWithTheAgeOfALoopNorWithItsNeighbors(t *testing.T) {
	t.Parallel()
	model := &scale.Cluster{}
	for _, c := range loopCommands {
		for _, n := range loopCases {
			n.Name = c.name + "-" + n.Name
			n.Replicas = 10
			n.Interval = scale.BackOff
			model.Namespaces = append(model.Namespaces, n)
		}
	}
	f := newBareFixture(t)
	gc, err := scale.FromChart(t.Context(), f.repo, "gc")
	required.NoError(t, err)
	bucket, store := f.installWithModel(t, model, gc.Flags)

	for i, c := range loopCommands {
		for _, n := range model.Namespaces[i*len(loopCases):][:len(loopCases)] {
			cmd := exec.CommandContext(t.Context(), filepath.Join(f.bin, "kubectl-coredump"), strings.Fields(c.args+" -n "+n.Name)...)
			cmd.Env = []string{"KUBECONFIG=" + f.cluster.Admin, "HOME=" + f.dir}
			out, exit := cmd.CombinedOutput()
			if err := c.check(bucket, n, string(out)); err != nil {
				t.Errorf("%s -n %s ends with %v, and its answer is wrong: %v", c.args, n.Name, exit, err)
			}
		}
		_, requests := store.Take()
		c.expectNoGrowth(t, requests, "old")
		if !c.wholeNamespace {
			c.expectNoGrowth(t, requests, "crowded")
		}
	}

	// gc lists all namespaces together, so its pages depend on the number of records.
	young := bucket.Records("groups-young")
	if old := bucket.Records("groups-old"); old > young {
		t.Errorf("gc must list %d records of old loops, want at most the %d of young ones", old, young)
	}
	if out, err := f.system.GC(t.Context(), gc.Flags...); err != nil {
		t.Fatalf("gc: %v\n%s", err, out)
	}
	_, requests := store.Take()
	loopCommand{name: "groups", args: "gc", wholeNamespace: true}.expectNoGrowth(t, requests, "old")
}

// expectNoGrowth compares the requests for a case with those for young loops. It allows for full
// pages of lists.
func (c loopCommand) expectNoGrowth(t *testing.T, requests map[string]scale.Requests, loopCase string) {
	t.Helper()
	base := c.name + "-young"
	other := c.name + "-" + loopCase
	want := requests[base]
	got := requests[other]
	t.Logf("%s: %s %+v, %s %+v", c.args, base, want, other, got)
	if want.Lists == 0 {
		t.Errorf("%s: no list of %s was counted, want some", c.args, base)
	}
	if got.Neighbors > 0 && !c.wholeNamespace {
		t.Errorf("%s reads %d records of other workloads in %s, want none", c.args, got.Neighbors, other)
	}
	if got.Reads > want.Reads+c.readAhead || got.Writes > want.Writes || got.Lists > want.Lists+got.Keys/scale.PageSize {
		t.Errorf("%s sends the requests %+v for %s, want at most those for %s: %+v", c.args, got, other, base, want)
	}
}

// installWithModel starts apiserver with the bucket that gc with the flags leaves in a cluster.
func (f *fixture) installWithModel(t *testing.T, model *scale.Cluster, gcFlags []string) (*scale.Bucket, *scale.Server) {
	t.Helper()
	config, err := f.cluster.Config(f.cluster.Admin)
	required.NoError(t, err)
	required.NoError(t, model.Create(t.Context(), config, len(model.Namespaces)))
	bucket, err := scale.FastForward(t.Context(), model, time.Now(), gcFlags)
	required.NoError(t, err)
	store := scale.NewServer(bucket)
	server := httptest.NewTestServer(t, store)
	server.Start()
	f.system, err = cluster.Install(t.Context(), f.cluster, &cluster.Store{Endpoint: server.URL}, f.bin, f.repo)
	required.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	f.startAPIServer(ctx, t)
	return bucket, store
}
