// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/zstd"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

var (
	must     = required.NoError
	hprof    = "JAVA PROFILE 1.0.2\x00" + string(corefiletest.Core(100_000, 1)) + "\x2c\x00\x00\x00\x00\x00\x00\x00\x00"
	snapshot = `{"snapshot":{"meta":{}},"nodes":[],"strings":["<dummy>"]}`
	core     = string(corefiletest.Samples()[0].Core)
)

var limits = admission.Config{Capture: true, MaxSize: 1 << 30, MaxPerHour: 10, MaxPerLocation: 3, MaxPerNamespace: 100, MaxConcurrent: 2}

const settle = 10 * time.Second

// node is a Collector with one pod.
type node struct {
	*Collector
	dir                        string // of the volume
	deleted, unlisted, apiDown atomic.Bool
	announcedRemoval, finished atomic.Bool
	shared                     bool
	subDir                     string // VolumeRequest.Dir
	stop                       func()

	mu          sync.Mutex
	annotations map[string]string
	namespace   map[string]string // its labels
	owner       *v1alpha1.OwnerReference
	events      []string
	// runs are the known runs of the container, oldest first.
	runs          []identity.RunStart
	failed        []string // IDs of runs
	runRequests   int
	stateRequests atomic.Int64
}

func newNode(t *testing.T) *node {
	t.Helper()
	s, err := spool.Open(filepath.Join(required.MemoryDir(t), "spool"))
	must(t, err)
	t.Cleanup(func() { s.Close() })
	config := capture.DefaultConfig()
	config.Quota = spool.Quota{}
	n := &node{annotations: map[string]string{}}
	n.Collector = &Collector{
		Dir: required.MemoryDir(t), Settle: settle, Config: &config, Pods: n, Spool: s, Reporter: n,
		Admitter: admission.New(limits), FileAdmitter: admission.New(limits), FailedRunAdmitter: admission.New(limits),
		LacksCores: func() bool { return true }, RecordsExits: true, Collected: func() {},
	}
	n.dir = filepath.Join(n.Dir, "uid/volumes/kubernetes.io~empty-dir/dumps")
	must(t, os.MkdirAll(n.dir, 0o700))
	return n
}

func (n *node) annotate(key, value string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.annotations[key] = value
}

func (n *node) request() identity.VolumeRequest {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := identity.VolumeRequest{Running: true, Pod: identity.Container{
		Namespace: "shop", NamespaceUID: "u", Pod: "orders", PodUID: "uid", Container: "app", Verified: true, Annotations: maps.Clone(n.annotations),
	},
		Volume: "dumps",
		Dir:    n.subDir}
	r.Files, r.Invalid = admission.FilePatterns(n.annotations)
	r.Pod.NamespaceLabels = n.namespace
	r.Pod.Owner = n.owner
	r.Shared = n.shared
	r.Finished = n.finished.Load()
	return r
}

func (n *node) VolumeRequests() ([]identity.VolumeRequest, bool) {
	if n.deleted.Load() || n.unlisted.Load() {
		return nil, !n.unlisted.Load()
	}
	return []identity.VolumeRequest{n.request()}, true
}

func (n *node) VolumeRun(_ context.Context, _ *identity.VolumeRequest, at time.Time) identity.RunStart {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.runRequests++
	for _, run := range slices.Backward(n.runs) {
		if run.Started.Before(at) {
			return run
		}
	}
	return identity.RunStart{}
}

func (n *node) VolumeRunStates(context.Context, *identity.VolumeRequest) identity.RunStates {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stateRequests.Add(1)
	runs := slices.Clone(n.runs)
	return func(at time.Time) identity.RunState {
		switch {
		case len(runs) == 0 || at.Before(runs[0].Started):
			return identity.RunUnknown
		case at.After(runs[len(runs)-1].Started):
			return identity.RunContinues
		case n.shared:
			return identity.RunEnded
		}
		return identity.RunEndedAlone
	}
}

func (n *node) VolumeRunEnds(context.Context, *identity.VolumeRequest) map[string]identity.RunEnd {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stateRequests.Add(1)
	ends := map[string]identity.RunEnd{}
	for i, run := range n.runs {
		ends[run.ID] = identity.RunEnd{Pending: true}
		if i+1 < len(n.runs) {
			ends[run.ID] = identity.RunEnd{Time: n.runs[i+1].Started, Failed: slices.Contains(n.failed, run.ID)}
		}
	}
	return ends
}

func notEnded(time.Time) bool { return false }

func (n *node) VolumeWriter(_ context.Context, r *identity.VolumeRequest, run identity.RunStart, _ time.Time) (identity.Container, error) {
	if n.apiDown.Load() {
		return r.Pod, identity.ErrUnavailable
	}
	writer := n.request().Pod
	writer.ContainerID = run.ID
	return writer, nil
}

func (n *node) InvalidSettings(_ context.Context, _ identity.Container, settings []admission.InvalidSetting) {
	for _, s := range settings {
		n.event(s.Problem)
	}
}

func (n *node) FileRefused(_ context.Context, c *publish.Crash, replaceable bool) {
	if replaceable {
		n.announcedRemoval.Store(true)
	}
	n.event(string(c.Suppressed()))
}

func (n *node) event(text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.events = append(n.events, text)
}

func (n *node) write(t *testing.T, name, content string) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(n.dir, name), []byte(content), 0o600))
}

func (n *node) useUpHour() {
	n.annotate(admission.KeyMaxPerHour, "1")
	n.Admitter.Count(n.request().Pod.AdmissionPod(), spool.Outcome{Size: 1})
}

// runFor lets the Collector run for some time of package synctest. The first call starts it.
func (n *node) runFor(t *testing.T, d time.Duration) {
	if n.stop == nil {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { n.Run(ctx) })
		n.stop = func() { cancel(); running.Wait() }
		t.Cleanup(n.stop)
	}
	<-time.After(d)
	synctest.Wait()
}

// expect compares the entries of the spool with their descriptions. Each must have the content, or
// its beginning if the entry is truncated.
func (n *node) expect(t *testing.T, content string, want ...string) {
	t.Helper()
	names, err := n.Spool.Ready()
	must(t, err)
	var got []string
	for _, name := range names {
		e, err := n.Spool.Entry(name)
		must(t, err)
		c, err := publish.Load(e)
		must(t, err)
		data, err := e.ReadFile(spool.CoreFile, 1<<20)
		must(t, errors.Join(err, e.Close()))
		d := c.CoreDump()
		if len(data) == 0 || !strings.HasPrefix(content, string(data)) || d.Status.Truncated != (len(data) < len(content)) {
			t.Errorf("the entry has %d of %d bytes and the status %+v, want the bytes of the file", len(data), len(content), d.Status)
		}
		got = append(got, fmt.Sprintf("%s %s crash=%t", d.Spec.Capture.File, d.Spec.Capture.Format, d.Spec.Process.HasGroup()))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the spool has %q, want %q", got, want)
	}
}

func (n *node) expectFiles(t *testing.T, want int) {
	t.Helper()
	if files, err := os.ReadDir(n.dir); err != nil || len(files) != want {
		t.Errorf("the volume has %v (%v), want %d files", files, err, want)
	}
}

// restart stops the Collector. The next runFor starts it again, with only what it has saved.
func (n *node) restart() {
	n.stop()
	n.stop = nil
}

func (n *node) expectEvent(t *testing.T, text string) {
	t.Helper()
	n.stop()
	if len(n.events) != 1 || !strings.Contains(n.events[0], text) {
		t.Errorf("the Events are %q, want one with %q", n.events, text)
	}
}

func zipped(content string) string {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = z.Write([]byte(content))
	_ = z.Close()
	return b.String()
}

func withZstd(t *testing.T, content string) string {
	t.Helper()
	z, err := zstd.NewWriter(nil)
	must(t, err)
	return string(z.EncodeAll([]byte(content), nil))
}

// flipped changes one bit of a text.
func flipped(text string, at int) string {
	return text[:at] + string([]byte{text[at] ^ 16}) + text[at+1:]
}
