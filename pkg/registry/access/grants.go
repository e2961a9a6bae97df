// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package access

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
)

const (
	// grantsAge is the age at which a request reads the grants again. An outdated grant shows
	// nothing to another tenant, because it names the UID of its heir.
	grantsAge = 30 * time.Second
	// grantsTimeout limits one reading.
	grantsTimeout = time.Minute
)

// grants reads the storage.Grants of a bucket. It is safe for concurrent use. Requests of all
// namespaces share one reading, because each watch needs the grants at each poll.
type grants struct {
	bucket  storage.Bucket
	now     func() time.Time
	last    atomic.Pointer[readGrants]
	reading singleflight.Group
}

type readGrants struct {
	storage.Grants
	// time is the end of the reading. A slow one would otherwise be outdated at once.
	time time.Time
}

// inherited returns storage.Grants.Inherited.
func (g *grants) inherited(ctx context.Context, namespace, uid string) (storage.UIDs, error) {
	if last := g.last.Load(); last == nil || g.now().Sub(last.time).Abs() >= grantsAge {
		select {
		case <-ctx.Done():
			return "", ctx.Err()
		case result := <-g.reading.DoChan("", func() (any, error) { return nil, g.read(ctx) }):
			if result.Err != nil {
				return "", result.Err
			}
		}
	}
	return g.last.Load().Inherited(namespace, uid), nil
}

// read sets last. It continues after the end of ctx, because other requests can wait for it.
func (g *grants) read(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), grantsTimeout)
	defer cancel()
	all, err := storage.ReadGrants(ctx, g.bucket)
	if errors.Is(err, storage.ErrDenied) && !errors.Is(err, storage.ErrCredentials) { // must not hide the current data
		klog.FromContext(ctx).Error(err, "[coredump] Restored data stays hidden; allow the API server to list the objects below _gc/")
	} else if err != nil {
		return err
	}
	g.last.Store(&readGrants{all, g.now()})
	return nil
}
