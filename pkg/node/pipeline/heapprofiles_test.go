// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/stacktrace"
)

func TestHeapProfileIsReadOnlyForKnownPodsThatHaveNotOptedOut(t *testing.T) {
	leak := &stacktrace.Heap{Bytes: 9, Functions: []stacktrace.HeapFunction{{Function: "main.put", File: "main.go", Line: 3, Bytes: 8}}}
	for name, c := range map[string]struct {
		heap      *stacktrace.Heap
		others    capture.Others
		optedOut  bool
		labels    map[string]string
		lookupErr error
		want      *v1alpha1.HeapProfile
	}{
		"leak": {heap: leak, want: &v1alpha1.HeapProfile{
			Bytes: 9, Functions: []v1alpha1.HeapFunction{{Function: "main.put", File: "main.go", Line: 3, Bytes: 8}},
		}},
		"several processes": {others: capture.Others{Count: 2, Bytes: 7}, want: &v1alpha1.HeapProfile{
			Language: "other", ProcessBytes: 5, OtherProcesses: 2, OtherProcessBytes: 7,
		}},
		"unsupported Go": {
			heap: &stacktrace.Heap{Language: stacktrace.Other, UnsupportedRuntime: "Go 1.99"},
			want: &v1alpha1.HeapProfile{Language: v1alpha1.OtherLanguage, UnsupportedRuntime: "Go 1.99"},
		},
		"disabled":         {heap: &stacktrace.Heap{Disabled: true}, want: &v1alpha1.HeapProfile{Disabled: true}},
		"not Go":           {},
		"opted out":        {heap: leak, optedOut: true},
		"opted out lately": {heap: leak, labels: disabled},
		"unknown settings": {heap: leak, lookupErr: identity.ErrUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			profiles := HeapProfiles{
				Admitter: admission.New(admission.Config{Capture: !c.optedOut}),
				Confirm:  (&fakeLookup{labels: c.labels}).confirm,
				Lookup: func(context.Context, cgroup.ID, time.Time) (identity.Container, error) {
					return identity.Container{Namespace: "shop", Pod: "checkout", Verified: true, Unconfirmed: true}, c.lookupErr
				},
				ReadHeap: func(context.Context, string) (*capture.Heap, error) {
					if c.optedOut || c.labels != nil || c.lookupErr != nil {
						t.Error("the memory of the process was read")
					}
					profile, err := json.Marshal(c.heap)
					return &capture.Heap{Profile: profile, ProcessBytes: 5, Others: c.others}, err
				},
			}
			if got := profiles.Read(t.Context(), cgroup.ID{}); !reflect.DeepEqual(got, c.want) {
				t.Errorf("Read = %+v, want %+v", got, c.want)
			}
		})
	}
}
