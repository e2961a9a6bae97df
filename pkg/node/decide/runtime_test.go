// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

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
		ID: cgroup.ID{PodUID: podUID, ContainerID: id}, Namespace: namespace, Name: name, Sandbox: namespace,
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
func (r *fakeRuntime) End(_ exits.Container, finished time.Time) identity.End {
	return identity.End{
		Requested: !r.requested.IsZero() && time.Now().After(r.requested),
		Reported:  !r.silent && time.Since(finished) > time.Second && time.Now().After(r.stopped),
		Deleting:  !r.deleted.IsZero() && time.Now().After(r.deleted),
		Grace:     5 * time.Minute,
	}
}

// RestartsAll is true for all failures in the namespace training.
func (*fakeRuntime) RestartsAll(c exits.Container, code int32) bool {
	return c.Namespace == "training" && code != 0
}

func (*fakeRuntime) KeepRemoved(context.Context) {}

// start adds a container that has run for an hour.
func (r *fakeRuntime) start(name string) {
	c, s := r.end("shop", name, 0, "")
	c.State = runtimeapi.ContainerState_CONTAINER_RUNNING
	c.Created = c.Created.Add(-time.Hour)
	s.FinishedAt = 0
}

// recordExits restarts the Handler with --capture-exits. Each log ends with the error, if any.
func (f *fixture) recordExits(t *testing.T, r *fakeRuntime, logged string, changes ...func(*Options)) {
	t.Helper()
	ledger, err := exits.OpenLedger(f.spool)
	must(t, err)
	recorder, err := crashrecord.New(ledger, f.store)
	must(t, err)
	f.restart(t, append([]func(*Options){func(o *Options) {
		o.Exits = exits.NewWatcher(r, ledger)
		o.FatalTrace = func(context.Context, cgroup.ID, identity.Container, time.Time) (*logtrace.Trace, error) {
			if logged == "" {
				return nil, nil
			}
			return &logtrace.Trace{Language: stacktrace.DotNet, Error: logged, Frames: []stacktrace.Frame{{Function: "render"}}}, nil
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
			texts = append(texts, c.PodCrash().Status.Summary.Text)
		}
	}
	return texts
}
