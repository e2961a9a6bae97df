// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/healthz"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
)

const (
	pingTimeout  = 5 * time.Second
	pingInterval = time.Second
)

// storeCheck is a readiness check that waits for the object store when the server starts, for a
// limited time. An invalid configuration therefore stops a rollout. After that, the server remains
// ready even if the store is unavailable, and returns 503. If the server were not ready, discovery
// would be incomplete, and no namespace of the cluster could be deleted.
type storeCheck struct {
	passed atomic.Bool
}

// addStoreCheck adds the check to /readyz. /livez does not depend on the store.
func (c Config) addStoreCheck(server *genericapiserver.GenericAPIServer, bucket storage.Bucket) error {
	check := &storeCheck{}
	if err := server.AddPostStartHook("coredump-store", func(hook genericapiserver.PostStartHookContext) error {
		go check.wait(hook.Context, bucket, c.StoreStartTimeout)
		return nil
	}); err != nil {
		return err
	}
	return server.AddReadyzChecks(healthz.NamedCheck("store", check.ready))
}

// ready implements the check.
func (s *storeCheck) ready(*http.Request) error {
	if !s.passed.Load() {
		return errors.New("waiting for the object store")
	}
	return nil
}

// wait pings the store until it answers or the timeout has passed. After that, the check passes.
func (s *storeCheck) wait(ctx context.Context, bucket storage.Bucket, timeout time.Duration) {
	defer s.passed.Store(true)
	logger := klog.FromContext(ctx)
	var pingErr error
	err := wait.PollUntilContextTimeout(ctx, pingInterval, timeout, true, func(ctx context.Context) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, pingTimeout)
		defer cancel()
		err := bucket.Ping(ctx)
		// The timeout usually interrupts the last ping, so an earlier one has the store's answer.
		interrupted := ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded)
		if pingErr == nil || !interrupted {
			pingErr = err
		}
		return err == nil, nil
	})
	if err != nil {
		logger.Error(pingErr, "Failed to connect to the object store; requests for dumps fail with status 503 until it responds",
			"timeout", timeout)
		return
	}
	logger.Info("Connected to the object store")
}
