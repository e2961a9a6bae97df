// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ipc

import (
	"os"
	"testing"

	"example.io/coredump/pkg/node/capture/corestack"
)

// A later file would be stored under the ID of the lost one.
func TestNoFileFollowsALostOne(t *testing.T) {
	s := openSpool(t)
	received := 0
	h := &handler{ended: make(chan *Request, 1), decide: keepAll, opened: func(files []corestack.File) {
		received += len(files)
		corestack.CloseFiles(files)
	}}
	serve(t, s, &Server{Handler: h})
	_, conn, err := Ask(s.SocketPath(), request(), patience)
	must(t, err)
	lost, err := os.Open(os.DevNull)
	must(t, err)
	must(t, lost.Close())
	must(t, conn.SendFiles([]corestack.File{{File: os.Stderr}}))
	if conn.SendFiles([]corestack.File{{File: lost}}) == nil {
		t.Error("SendFiles accepts a closed file")
	}
	must(t, conn.SendFiles([]corestack.File{{File: os.Stderr, DebugPath: "/app/server.debug"}}))
	must(t, conn.Close())
	<-h.ended
	if received != 1 {
		t.Errorf("the handler has received %d files, want the one before the lost file", received)
	}
}
