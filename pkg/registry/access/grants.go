// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package access

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
)

// grantsAge is the age at which a request reads the grants again. An outdated grant shows nothing
// to another tenant, because it names the UID of its heir.
const grantsAge = 30 * time.Second

// grants reads the storage.Grants of a bucket. It is safe for concurrent use.
type grants struct {
	bucket storage.Bucket
	now    func() time.Time
	last   atomic.Pointer[readGrants]
}

type readGrants struct {
	storage.Grants
	time time.Time
}

// inherited returns storage.Grants.Inherited.
func (g *grants) inherited(ctx context.Context, namespace, uid string) (storage.UIDs, error) {
	read := g.last.Load()
	if now := g.now(); read == nil || now.Sub(read.time).Abs() >= grantsAge {
		all, err := storage.ReadGrants(ctx, g.bucket)
		if errors.Is(err, storage.ErrDenied) && !errors.Is(err, storage.ErrCredentials) { // must not hide the current data
			klog.FromContext(ctx).Error(err, "[coredump] Restored data stays hidden; allow the API server to list the objects below _gc/")
		} else if err != nil {
			return "", err
		}
		read = &readGrants{all, now}
		g.last.Store(read)
	}
	return read.Inherited(namespace, uid), nil
}
