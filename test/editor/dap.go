// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package editor

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

// adapter is a client of the Debug Adapter Protocol; see
// https://microsoft.github.io/debug-adapter-protocol/specification.
type adapter struct {
	t   *testing.T
	in  io.Writer
	out *bufio.Reader
	seq int
	// received has all messages so far.
	received []message
}

// message is a response or an event.
type message struct {
	Event, Message string
	RequestSeq     int `json:"request_seq"`
	Success        bool
	Body           json.RawMessage
}

type arguments = map[string]any

// lldbAdapter returns the name of lldb's adapter. Before LLVM 18, it is lldb-vscode. Debian appends
// the version.
func lldbAdapter() string {
	if _, err := exec.LookPath("lldb-dap"); err == nil {
		return "lldb-dap"
	}
	for _, pattern := range []string{"/usr/bin/lldb-dap-*", "/usr/bin/lldb-vscode*"} {
		if found, _ := filepath.Glob(pattern); len(found) > 0 {
			return found[0]
		}
	}
	return "lldb-dap"
}

func (e Editor) openLLDB(ctx context.Context, t *testing.T, entry []byte, want Place) shown {
	in, out := start(t, e.command(ctx, t, lldbAdapter()))
	return (&adapter{t: t, in: in, out: out}).open(entry, want)
}

func (e Editor) openDelve(ctx context.Context, t *testing.T, entry []byte, want Place) shown {
	dir, err := os.MkdirTemp("", "dlv") // the path of a socket is short
	required.NoError(t, err)
	defer os.RemoveAll(dir)
	socket := filepath.Join(dir, "socket")
	_, out := start(t, e.command(ctx, t, "dlv", "dap", "--listen=unix:"+socket))
	if line, err := out.ReadString('\n'); !strings.Contains(line, "listening") {
		t.Fatalf("dlv dap printed %q, %v; want its address", line, err)
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", socket)
	required.NoError(t, err)
	defer conn.Close()
	return (&adapter{t: t, in: conn, out: bufio.NewReader(conn)}).open(entry, want)
}

// open starts the session of an entry, and reads the first frame of a function.
func (a *adapter) open(entry json.RawMessage, want Place) shown {
	var header struct{ Type, Request string }
	required.NoError(a.t, json.Unmarshal(entry, &header))
	a.call("initialize", arguments{"adapterID": header.Type, "pathFormat": "path", "linesStartAt1": true, "columnsStartAt1": true}, nil)
	started := a.send(header.Request, entry) // newer adapters answer after configurationDone
	a.await(func(m message) bool { return m.Event == "initialized" })
	a.call("configurationDone", arguments{}, nil)
	a.await(func(m message) bool { return m.RequestSeq == started })
	a.await(func(m message) bool { return m.Event == "stopped" })
	var process struct{ Threads []struct{ ID int } }
	a.call("threads", arguments{}, &process)
	var functions []string
	for _, thread := range process.Threads {
		var stack struct {
			StackFrames []struct {
				ID, Line int
				Name     string
				Source   struct{ Path string }
			}
		}
		a.call("stackTrace", arguments{"threadId": thread.ID, "levels": 50}, &stack)
		for _, f := range stack.StackFrames {
			if strings.Contains(f.Name, want.Function) {
				var value struct{ Result string }
				a.call("evaluate", arguments{"expression": want.Variable, "frameId": f.ID, "context": "watch"}, &value)
				return shown{f.Source.Path, f.Line, value.Result}
			}
			functions = append(functions, f.Name)
		}
	}
	a.t.Fatalf("%s shows the functions %q, want %s", header.Type, functions, want.Function)
	return shown{}
}

// call sends a request, and decodes the body of its response unless result is nil.
func (a *adapter) call(command string, args, result any) {
	seq := a.send(command, args)
	response := a.await(func(m message) bool { return m.RequestSeq == seq })
	if result != nil {
		required.NoError(a.t, json.Unmarshal(response.Body, result))
	}
}

// send sends a request, and returns its number.
func (a *adapter) send(command string, args any) int {
	a.seq++
	request, err := json.Marshal(arguments{"seq": a.seq, "type": "request", "command": command, "arguments": args})
	required.NoError(a.t, err)
	_, err = fmt.Fprintf(a.in, "Content-Length: %d\r\n\r\n%s", len(request), request)
	required.NoError(a.t, err)
	return a.seq
}

// await returns the first wanted message of the session. A failed request fails the test.
func (a *adapter) await(wanted func(message) bool) message {
	for i := 0; ; i++ {
		if i == len(a.received) {
			a.receive()
		}
		m := a.received[i]
		if m.RequestSeq != 0 && !m.Success {
			a.t.Fatalf("request %d failed: %s %s", m.RequestSeq, m.Message, m.Body)
		}
		if wanted(m) {
			return m
		}
	}
}

// receive reads one message.
func (a *adapter) receive() {
	var length int
	if _, err := fmt.Fscanf(a.out, "Content-Length: %d\n\n", &length); err != nil {
		a.t.Fatalf("read message %d of the adapter: %v", len(a.received)+1, err)
	}
	content := make([]byte, length)
	_, err := io.ReadFull(a.out, content)
	required.NoError(a.t, err)
	var m message
	required.NoError(a.t, json.Unmarshal(content, &m))
	a.received = append(a.received, m)
}
