// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package java

import (
	"testing"

	"example.io/coredump/pkg/stacktrace/language/languagetest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

// The recording has the tables but not the flags, like a process that is killed while it is read.
// A result without a limit would replace the earlier reading.
func TestUnreadableHeapLimitIsAnError(t *testing.T) {
	r := stacktest.Recordings[languagetest.Recording](t)["testdata/21"]
	p, err := r.Process()
	required.NoError(t, err)
	if heap, err := ReadHeap(p, r.Symbols); err == nil {
		t.Errorf("ReadHeap = %+v, want an error", heap)
	}
}
