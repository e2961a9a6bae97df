// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcrash

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/apistatus"
	"example.io/coredump/pkg/registry/generic"
	"example.io/coredump/pkg/storage"
)

var (
	_ rest.Storage          = (*LogREST)(nil)
	_ rest.Getter           = (*LogREST)(nil)
	_ rest.ResourceStreamer = logStream{}
)

// LogREST implements the subresource log. It serves only the logs of exits. The log of a dump is a
// part of its context, which needs the permission to download.
type LogREST struct {
	Crashes *generic.REST[v1alpha1.PodCrash]
	Stored  *storage.Crashes
}

// New implements rest.Storage.
func (*LogREST) New() runtime.Object { return &v1alpha1.PodCrashLog{} }

// Destroy implements rest.Storage.
func (*LogREST) Destroy() {}

// Get implements rest.Getter. The status is 410 if the log was stored, but no longer exists.
func (r *LogREST) Get(ctx context.Context, name string, _ *metav1.GetOptions) (runtime.Object, error) {
	log, err := r.read(ctx, name)
	if err != nil {
		return nil, r.Crashes.Status(ctx, err, name)
	}
	return logStream{log}, nil
}

func (r *LogREST) read(ctx context.Context, name string) (*v1alpha1.PodCrashLog, error) {
	key, err := storage.ParseName(request.NamespaceValue(ctx), name)
	if err != nil {
		return nil, err
	}
	crash, err := r.Crashes.Find(ctx, key)
	if err != nil {
		return nil, err
	}
	if crash.Status.Log != v1alpha1.LogStored {
		return nil, apistatus.NotFound(r.Crashes.Resource, name, "no log is stored for the crash "+name)
	}
	log, err := r.Stored.Log(ctx, crash)
	if errors.Is(err, storage.ErrNotFound) {
		return nil, apierrors.NewResourceExpired("the log of the crash " + name + " has expired")
	}
	return log, err
}

// logStream sends a log as JSON. The generic API server copies other responses into its audit log
// at the level RequestResponse.
type logStream struct{ *v1alpha1.PodCrashLog }

// InputStream implements rest.ResourceStreamer.
func (s logStream) InputStream(context.Context, string, string) (io.ReadCloser, bool, string, error) {
	data, err := json.Marshal(s.PodCrashLog)
	return io.NopCloser(bytes.NewReader(data)), false, runtime.ContentTypeJSON, err
}
