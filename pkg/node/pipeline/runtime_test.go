// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish/crashrecord"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// fakeRuntime is an exits.Runtime.
type fakeRuntime struct {
	mu       sync.Mutex
	runs     []exits.Container
	statuses []*runtimeapi.ContainerStatus
	// stopped is the time at which the sandboxes stop, or zero.
	stopped time.Time
	// requested is the time at which the API shows a reason to stop the containers, or zero.
	requested time.Time
	// deleted is the time at which the deletion of the pods begins, or zero.
	deleted time.Time
	// silent is true if the kubelet updates no status.
	silent bool
	// completed is the time at which the status shows that a pod has ended by itself, or zero.
	completed time.Time
	// role lacks Always, which is Restarts of identity.
	role     podexit.Role
	identity *identity.Container
	// expired is true if the Job has reached its deadline.
	expired     bool
	memoryLimit int64
	// log is the last line of each container, or "".
	log           string
	events        []corev1.Event
	eventError    error
	eventRequests int
}

// end adds a container that has just ended. The first one has the cgroup of newMeta.
func (r *fakeRuntime) end(namespace, name string, code int32, reason string) (*exits.Container, *runtimeapi.ContainerStatus) {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := container[strings.LastIndexByte(container, '/')+1:]
	if len(r.runs) > 0 {
		id = fmt.Sprintf("%064x", len(r.runs))
	}
	now := time.Now()
	r.runs = append(r.runs, exits.Container{
		PodUID: podUID, ContainerID: id, Namespace: namespace, Name: name, Sandbox: namespace,
		Created: now.Add(time.Duration(len(r.runs))), State: runtimeapi.ContainerState_CONTAINER_EXITED,
	})
	s := &runtimeapi.ContainerStatus{Id: id, ExitCode: code, Reason: reason, StartedAt: 1, FinishedAt: now.UnixNano(), LogPath: namespace}
	r.statuses = append(r.statuses, s)
	return &r.runs[len(r.runs)-1], s
}

func (r *fakeRuntime) Runs(context.Context) ([]exits.Container, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.runs), nil
}

func (r *fakeRuntime) Status(_ context.Context, id string) (*runtimeapi.ContainerStatus, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.statuses[slices.IndexFunc(r.statuses, func(s *runtimeapi.ContainerStatus) bool { return s.Id == id })], nil
}

func (r *fakeRuntime) SandboxStopped(context.Context, string) (bool, error) {
	return !r.stopped.IsZero() && time.Now().After(r.stopped), nil
}

// End reports an end after a second. Like the kubelet, it reports none while the pod is stopping.
func (r *fakeRuntime) End(_ exits.Container, finished time.Time) podexit.Status {
	role := r.role
	role.Always = r.identity != nil && r.identity.Restarts
	return podexit.Status{
		Requested:   !r.requested.IsZero() && time.Now().After(r.requested),
		Reported:    !r.silent && time.Since(finished) > time.Second && time.Now().After(r.stopped) && time.Now().After(r.completed),
		Deleting:    !r.deleted.IsZero() && time.Now().After(r.deleted),
		Undisturbed: !r.completed.IsZero() && time.Now().After(r.completed),
		Role:        role,
		Principal:   true,
		Grace:       5 * time.Minute,
	}
}

func (r *fakeRuntime) Events(context.Context, exits.Container) ([]corev1.Event, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.eventRequests++
	return r.events, r.eventError
}

// RestartsAll is true for all failures in the namespace training.
func (*fakeRuntime) RestartsAll(c exits.Container, code int32) bool {
	return c.Namespace == "training" && code != 0
}

// MemoryLimit is the limit in the spec of each pod.
func (r *fakeRuntime) MemoryLimit(exits.Container) int64 { return r.memoryLimit }

func (r *fakeRuntime) JobExpired(context.Context, exits.Container) (bool, error) {
	return r.expired, nil
}

// start adds a container that has run for an hour.
func (r *fakeRuntime) start(name string) {
	c, s := r.end("shop", name, 0, "")
	c.State = runtimeapi.ContainerState_CONTAINER_RUNNING
	c.Created = c.Created.Add(-time.Hour)
	s.FinishedAt = 0
}

// recordExits restarts the Handler with --capture-exits. Each log ends with the error, if any.
func (f *fixture) recordExits(t *testing.T, r *fakeRuntime, logged string, changes ...func(*testOptions)) {
	t.Helper()
	r.identity = &f.identity.result
	ledger, err := exits.OpenLedger(f.spool)
	must(t, err)
	recorder, err := crashrecord.New(ledger, f.store, crashrecord.Options{})
	must(t, err)
	f.restart(t, append([]func(*testOptions){func(o *testOptions) {
		o.Exits = exits.NewWatcher(r, ledger)
		o.logEnd = func(cgroup.ID, identity.Container) ([]byte, error) {
			if r.log == "" {
				return nil, nil
			}
			end := time.Unix(0, r.statuses[len(r.statuses)-1].FinishedAt)
			return []byte(end.UTC().Format(time.RFC3339Nano) + " stderr " + r.log + "\n"), nil
		}
		o.fatalTrace = func(context.Context, cgroup.ID, identity.Container, time.Time) (*logtrace.Trace, error) {
			if logged == "" {
				return nil, nil
			}
			name, caught := strings.CutPrefix(logged, "caught ")
			return &logtrace.Trace{Language: stacktrace.DotNet, Error: name, Logged: caught, Frames: []stacktrace.Frame{{Function: "render"}}}, nil
		}
	}}, changes...)...)
	f.recorder = recorder
}

// watch runs the watcher for some time of package synctest, and returns the texts of all exits that
// have been reported.
func (f *fixture) watch(t *testing.T, d time.Duration) (texts []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	f.opts.Exits.Run(ctx, f.Handler.Exited)
	for _, c := range f.reports {
		if c.Exit != nil {
			texts = append(texts, text.Sentence("", c.PodCrash().Status.Summary))
		}
	}
	return texts
}
