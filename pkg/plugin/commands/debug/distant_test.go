// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/storage/seekable"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// distantPool returns a cluster behind a link with a round trip of 100 ms, with the core of a
// program of the benchmarks. rounds counts the requests that begin while no other one is under way.
func distantPool(t *testing.T, compiler []string, source string, args ...string) (c *clustertest.Cluster, rounds *atomic.Int64) {
	t.Helper()
	required.Programs(t, "gdb")
	program := filepath.Join(t.TempDir(), "pool")
	stacktest.Run(t, compiler[0], append(compiler[1:], "-g", "-pthread", "-o", program, "../../../../test/bench/testdata/"+source)...)
	// A node leaves out the unused parts of large stacks.
	c = typing(t, kerneltest.Core(t, nil, append([]string{"prlimit", "--stack=131072", program}, args...)...), "")
	dump := &c.Dumps[0]
	var stored bytes.Buffer
	z, err := seekable.NewWriter(&stored, seekable.Options{}) // with the frames of a node
	required.NoError(t, err)
	_, err = z.Write(c.Cores[dump.Name])
	required.NoError(t, err)
	required.NoError(t, z.Close())
	c.Bodies[dump.Name] = stored.Bytes()
	dump.Status.StoredSize = int64(stored.Len())

	rounds = &atomic.Int64{}
	var underWay atomic.Int64
	server := c.HTTP.Config.Handler
	c.HTTP = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if underWay.Add(1) == 1 {
			rounds.Add(1)
		}
		time.Sleep(100 * time.Millisecond) // the link
		underWay.Add(-1)
		server.ServeHTTP(w, r)
	}))
	t.Cleanup(c.HTTP.Close)
	return c, rounds
}

// stacks runs a command of gdb, and returns its output from the first stack on.
func stacks(c *clustertest.Cluster, flag, command string) string {
	c.Helper()
	c.Requests, c.Sent = nil, 0
	open(c, []string{"wait_for_"}, flag, "--", "-batch", "-ex", command)
	_, output, _ := strings.Cut(c.Out.String(), "\nThread ")
	return output
}

func TestArgumentsOfAPoolNeedFewRoundTrips(t *testing.T) {
	c, rounds := distantPool(t, []string{"g++", "-O2"}, "sessions.cc", "200", "300")
	output := stacks(c, "--download=false", "thread apply all bt")
	t.Logf("all stacks: %d round trips, %d bytes", rounds.Load(), c.Sent)
	// The scheduler decides how many threads share a piece of the core. At worst, each has its own.
	most := c.Dumps[0].Status.StoredSize * 3 / 4
	if n := rounds.Swap(0); n > 100 || int64(c.Sent) > most {
		t.Errorf("all stacks need %d round trips and %d bytes, want at most 100 and %d", n, c.Sent, most)
	}
	arguments := regexp.MustCompile(`wait_for_request \(.*@example\.test.*\)`)
	got, want := arguments.FindAllString(output, -1), arguments.FindAllString(stacks(c, "--dir="+c.Dir, "thread apply all bt"), -1)
	if len(got) != 200 || !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Errorf("the stacks have the arguments %q, want those of the 200 threads in the downloaded core, %q", got, want)
	}
	stacks(c, "--download=false", "thread apply 50 90 bt")
	t.Logf("two stacks: %d requests, %d bytes", len(c.Requests), c.Sent)
	if len(c.Requests) > 22 || c.Sent > 4e6 {
		t.Errorf("two stacks need %d requests and %d bytes, want at most 22 and 4 MB", len(c.Requests), c.Sent)
	}
}

func TestPrefetchedArgumentsFitIntoTheCache(t *testing.T) {
	c, _ := distantPool(t, []string{"gcc", "-O1", "-static"}, "arguments.c", "130")
	stacks(c, "--download=false", "thread apply all bt")
	t.Logf("all stacks: %d bytes", c.Sent)
	if c.Sent > 240e6 {
		t.Errorf("all stacks need %d bytes, want at most 240 MB", c.Sent)
	}
}
