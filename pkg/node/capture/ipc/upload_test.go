// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ipc

import (
	"context"
	"io"
	"os"
	"testing"

	"example.io/coredump/pkg/node/capture"
)

// uploader is a handler that sends the pipes of direct uploads.
type uploader struct {
	*handler
	pipes chan *os.File
	size  int64
}

func (u *uploader) Upload(_ *Request, core *os.File, size int64) {
	u.size = size
	u.pipes <- core
}

func TestPipeOfADirectUploadArrivesOnceAndAfterTheTrace(t *testing.T) {
	direct := capture.Decision{Action: capture.Keep, Traces: true, Direct: true}
	for name, c := range map[string]struct {
		supported, traced bool
		want              int
	}{"accepted": {true, true, 1}, "before the trace": {true, false, 0}, "unsupported": {false, true, 0}} {
		t.Run(name, func(t *testing.T) {
			s := openSpool(t)
			u := &uploader{pipes: make(chan *os.File, 2), handler: &handler{
				ended:  make(chan *Request, 1),
				decide: func(context.Context, *Request) capture.Decision { return direct },
				traced: func(context.Context) capture.Decision { return direct },
			}}
			server := &Server{Handler: u.handler}
			if c.supported {
				server.Handler = u
			}
			serve(t, s, server)
			_, conn, err := Ask(s.SocketPath(), request(), patience)
			must(t, err)
			if c.traced && !conn.Traced(t.Context()).Direct {
				t.Error("the second decision lacks Direct")
			}
			for range 2 {
				r, w, err := os.Pipe()
				must(t, err)
				_, err = w.WriteString("core")
				must(t, err)
				must(t, w.Close())
				conn.Upload(r, 4)
			}
			must(t, conn.Close())
			<-u.ended
			close(u.pipes)
			if len(u.pipes) != c.want {
				t.Errorf("Upload was called %d times, want %d", len(u.pipes), c.want)
			}
			for pipe := range u.pipes {
				if b, err := io.ReadAll(pipe); string(b) != "core" || u.size != 4 {
					t.Errorf("the pipe has %q of %d bytes, want the 4 that were written; %v", b, u.size, err)
				}
				pipe.Close()
			}
		})
	}
}
