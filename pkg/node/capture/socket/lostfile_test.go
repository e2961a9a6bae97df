// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package socket

import (
	"os"
	"testing"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/ipc"
)

// countingHandler counts the files that it receives.
type countingHandler struct {
	ipc.Handler
	files int
}

func (h *countingHandler) Opened(_ *ipc.Request, files []corestack.File) {
	h.files += len(files)
	corestack.CloseFiles(files)
}

// A later file would be stored under the ID of the lost one.
func TestNoFileFollowsALostOne(t *testing.T) {
	lost, err := os.Open(os.DevNull)
	must(t, err)
	must(t, lost.Close())
	h := &countingHandler{}
	n := &nodeHandler{handler: h}
	n.Opened([]corestack.File{{File: os.Stderr}, {File: lost}, {File: os.Stderr}})
	n.Opened([]corestack.File{{File: os.Stderr, DebugPath: "/app/server.debug"}})
	if h.files != 1 {
		t.Errorf("the handler has received %d files, want the one before the lost file", h.files)
	}
}
