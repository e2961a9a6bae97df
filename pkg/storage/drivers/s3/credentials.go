// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"example.io/coredump/pkg/storage"
)

const (
	// reloadTimeout is the timeout for reloading credentials, which may need a request to a token
	// service.
	reloadTimeout = 10 * time.Second
	// renewalGrace is the time after a renewal in which requests with the previous credentials may
	// still fail.
	renewalGrace = time.Minute
)

// reloadingCredentials provides credentials, and loads them again when the store rejects them,
// because their files may have changed. It is safe for concurrent use.
type reloadingCredentials struct {
	load func(context.Context) (aws.CredentialsProvider, error)

	mu      sync.Mutex
	current aws.CredentialsProvider
	renewed time.Time
}

// Retrieve implements aws.CredentialsProvider.
func (r *reloadingCredentials) Retrieve(ctx context.Context) (aws.Credentials, error) {
	r.mu.Lock()
	current := r.current
	r.mu.Unlock()
	found, err := current.Retrieve(ctx)
	if err == nil {
		return found, nil
	}
	// Reload for the next request, because a Secret may have been created in the meantime.
	if provider, loadErr := r.load(ctx); loadErr == nil {
		r.mu.Lock()
		r.current = provider
		r.mu.Unlock()
	}
	return aws.Credentials{}, missing(current, tokenError{err})
}

// tokenError is a failure to get credentials, for example from STS. Its code and status do not
// refer to the store.
type tokenError struct{ error }

func (e tokenError) Unwrap() error { return e.error }

// retry reports whether a request that failed with err may succeed with the current credentials. It
// reloads them if necessary.
func (r *reloadingCredentials) retry(err error) bool {
	kind := kindOf(err)
	if !errors.Is(kind, storage.ErrDenied) {
		return false
	}
	refused := kind == storage.ErrCredentials
	ctx, cancel := context.WithTimeout(context.Background(), reloadTimeout)
	defer cancel()
	r.mu.Lock()
	defer r.mu.Unlock()
	renewed := time.Since(r.renewed) < renewalGrace
	old, err := r.current.Retrieve(ctx)
	if err != nil {
		return false
	}
	if old.CanExpire && (renewed || !refused) {
		return renewed // the SDK renews them before they expire, which may take a request
	}
	provider, err := r.load(ctx)
	if err != nil {
		return false
	}
	now, err := provider.Retrieve(ctx)
	if err != nil {
		return false // such as a Secret that is being replaced
	}
	same := now.AccessKeyID == old.AccessKeyID && now.SecretAccessKey == old.SecretAccessKey
	if same && now.SessionToken == old.SessionToken {
		return renewed
	}
	r.current = provider
	r.renewed = time.Now()
	return true
}
