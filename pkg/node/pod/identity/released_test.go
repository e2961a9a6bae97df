// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/released"
)

func TestPodsOfReleaseAreRestoredWithTheirRuns(t *testing.T) {
	s, err := spool.Open(filepath.Join(released.ExtractFile(t, "18891cf0", "crashes.tar.gz"), "node", ".spool"))
	must(t, err)
	defer s.Close()
	k := NewKubernetes(nil, "node-1")
	must(t, k.Restore(s.State(spool.Pods)))
	released.CheckLoaded(t, filepath.Join(s.Path(), "pods.json"), podFile{Version: 1, Pods: []*pod{
		k.cache.byUID("855ea7ad-89c4-45e1-8f82-22b41554e569"), // search
		k.cache.byUID("269d63f5-d898-4f6a-98e3-cc52bd526a0b"), // index
		k.cache.byUID("dcf4cc34-307d-490a-b7d3-c3bb1c6ccbcd"), // feed-0
		k.cache.byUID("dd8503d1-25c6-49dd-ae81-64e760a74923"), // train
		k.cache.byUID("dfdc7976-4930-4f08-bc43-e3f5f7c6f7e6"), // billing
		k.cache.byUID("46fd1cd8-38c1-4d0e-895e-18bb9d2a8f01"), // audit
	}})
}
