// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"k8s.io/klog/v2"
	"k8s.io/utils/lru"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/spool"
)

var (
	// ErrUnavailable is returned if a later attempt may succeed: kube-apiserver, the runtime or the
	// watch of pods is unavailable or behind.
	ErrUnavailable = errors.New("pod cannot be identified yet")
	// ErrUnidentified is returned if the pod cannot be identified, now or later. The dump of such a
	// process is visible to administrators only. The returned error contains a Reason.
	ErrUnidentified = errors.New("pod cannot be identified")
)

// IdentifyTimeout is how long a dump waits for its identity, counted from the crash and from the
// start of this program, because kube-apiserver may be unavailable and the pod status may be late.
const IdentifyTimeout = time.Hour

const (
	// retryInterval is the pause between attempts during a crash. The status of a container is
	// updated shortly after its start.
	retryInterval = 200 * time.Millisecond
	// entryTimeout limits one attempt after the crash.
	entryTimeout = 10 * time.Second
	// maxAttempted is the number of entries for which the Resolver stores the first attempt. It is
	// larger than the maximum number of entries in the spool.
	maxAttempted = 8192
)

// Lookup looks up the container of a process that crashed at the given time. Sources.Lookup is the
// implementation. Together with ErrUnavailable, it returns the fields that are already known.
type Lookup func(ctx context.Context, id cgroup.ID, crash time.Time) (Container, error)

// Resolver identifies the containers of crashed processes. It is safe for concurrent use.
//
// During a crash, Resolve makes the first attempt and Retry the following ones. ResolveEntry is for
// entries of the spool: it uses the identity that was saved in the entry, if there is
// one, and stops retrying after IdentifyTimeout.
type Resolver struct {
	lookup  Lookup
	started time.Time
	// firstAttempts contains the time of the first attempt by the name of the entry.
	firstAttempts *lru.Cache
}

// NewResolver returns a Resolver. started is the start of this program, which at first does not
// know pods that were deleted before.
func NewResolver(lookup Lookup, started time.Time) *Resolver {
	return &Resolver{lookup: lookup, started: started, firstAttempts: lru.New(maxAttempted)}
}

// Resolve identifies a crashed process. It makes one attempt, and returns ErrUnavailable or
// ErrUnidentified if that fails. With ErrUnavailable, the result is valid if Verified is true, but
// incomplete.
func (r *Resolver) Resolve(ctx context.Context, m *spool.Meta) (Container, error) {
	if !m.Verified {
		return Container{}, fmt.Errorf("%w: the process exited while its information was read", ReasonExited)
	}
	id, err := cgroup.Parse(m.Cgroup)
	if err != nil {
		return Container{}, fmt.Errorf("%w: %w", ReasonNoContainer, err)
	}
	return r.lookup(ctx, id, time.Unix(0, m.CrashTime))
}

// Retry calls Resolve repeatedly, until it returns a result other than ErrUnavailable or ctx ends.
func (r *Resolver) Retry(ctx context.Context, m *spool.Meta) (Container, error) {
	for {
		select {
		case <-ctx.Done():
			return Container{}, fmt.Errorf("%w: %w", ErrUnavailable, ctx.Err())
		case <-time.After(retryInterval):
		}
		if c, err := r.Resolve(ctx, m); !errors.Is(err, ErrUnavailable) {
			return c, err
		}
	}
}

// Attempt identifies a process like Resolver.Resolve, or returns the result of earlier attempts.
type Attempt func(ctx context.Context, m *spool.Meta) (Container, error)

// ResolveEntry identifies the process of an entry with attempt, unless the entry contains its
// identity, and saves the result in the entry. It returns ErrUnidentified if the dump is for
// administrators only. The result is then valid if the pod is known, but only to find out
// whether the pod has opted out. After other errors, the caller retries later.
func (r *Resolver) ResolveEntry(ctx context.Context, e *spool.Entry, m *spool.Meta, attempt Attempt) (Container, error) {
	c, err := r.resolveEntry(ctx, e, m, attempt)
	switch {
	case m.Untrusted && (err == nil || errors.Is(err, ErrUnidentified)):
		err = fmt.Errorf("%w: other users could write to the spool, as after chown -R in a pod", ReasonUnsafeSpool)
	case err == nil && m.Privileged():
		err = fmt.Errorf("%w: the process has changed its user or privileges (setuid), so only root may read its memory",
			ReasonPrivileged)
	}
	return c, err
}

func (r *Resolver) resolveEntry(ctx context.Context, e *spool.Entry, m *spool.Meta, attempt Attempt) (Container, error) {
	var saved Container
	if m.Verified { // otherwise a saved identity may belong to another process
		var err error
		if saved, err = load(ctx, e); err != nil || saved.complete() {
			return saved, err
		}
	}
	limited, cancel := context.WithTimeout(ctx, entryTimeout)
	defer cancel()
	c, err := attempt(limited, m)
	if errors.Is(err, ErrUnavailable) {
		if !saved.Verified {
			_ = c.SavePartial(e) // the next attempt tries again
		} else if c.Container == "" {
			c = saved
		}
	}
	switch {
	case err == nil:
		// The sources may have forgotten the pod after a restart of this program.
		if err := c.Save(e); err != nil {
			klog.FromContext(ctx).Error(err, "[coredump] Failed to save pod identity; the pod is identified again after a restart",
				"dump", e.Name())
		}
		return c, nil
	case errors.Is(err, ErrUnidentified), ctx.Err() != nil, !r.expired(e.Name(), time.Unix(0, m.CrashTime)):
		return Container{}, err
	case c.Verified && c.Container != "":
		return c, nil // only the namespace UID is missing
	}
	return c, fmt.Errorf("%w within %v: %w", ReasonUnavailable, IdentifyTimeout, err)
}

// ResolveExit is like ResolveEntry, for a container that has ended at a time. It returns an empty
// Container with all errors.
func (r *Resolver) ResolveExit(ctx context.Context, id cgroup.ID, end time.Time) (Container, error) {
	limited, cancel := context.WithTimeout(ctx, entryTimeout)
	defer cancel()
	c, err := r.lookup(limited, id, end)
	if err == nil {
		return c, nil
	}
	if ctx.Err() == nil && r.expired(id.ContainerID, end) {
		err = fmt.Errorf("%w within %v: %w", ReasonUnavailable, IdentifyTimeout, err)
	}
	return Container{}, err
}

// load reads the identity that was saved in an entry. It returns an empty Container if there is no
// valid one.
func load(ctx context.Context, e *spool.Entry) (Container, error) {
	data, err := e.ReadFile(spool.IdentityFile, maxIdentityFile)
	if errors.Is(err, fs.ErrNotExist) {
		return Container{}, nil
	}
	if err != nil {
		return Container{}, err
	}
	c, err := DecodeContainer(data)
	if err != nil {
		klog.FromContext(ctx).Error(err, "[coredump] Failed to read saved pod identity; identifying the pod again",
			"dump", e.Name())
	}
	return c, nil
}

// complete reports whether a lookup could not add anything.
func (c Container) complete() bool { return c.Verified && c.Container != "" && c.NamespaceUID != "" }

// expired reports whether IdentifyTimeout is over for an entry. It also counts from the first
// attempt, because the crash is in the future if the clock was set back since.
func (r *Resolver) expired(entry string, crash time.Time) bool {
	first, ok := r.firstAttempts.Get(entry)
	if !ok {
		first = time.Now()
		r.firstAttempts.Add(entry, first)
	}
	waited := max(time.Since(crash), time.Since(first.(time.Time)))
	return waited > IdentifyTimeout && time.Since(r.started) > IdentifyTimeout
}
