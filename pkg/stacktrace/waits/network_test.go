// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package waits_test

import (
	"testing"

	"example.io/coredump/pkg/crash/text"
)

// The child reports when the request has been sent, and its parent sleeps.
const request = `import http.client, os, socket
api = socket.create_server(("127.0.0.1", 0))
def submit_pod():
    c = http.client.HTTPConnection(*api.getsockname())
    c.request("POST", "/pods"); os.write(done, b"1")
    c.getresponse()
parent = os.getpid()
sent, done = os.pipe()
if os.fork() == 0:
    os.read(sent, 1)
    while open(f"/proc/{parent}/stat").read().split()[2] != "S": pass
    os.write(1, b"ready")
    os._exit(0)
submit_pod()`

func TestSnapshotNamesARequestWithoutTimeout(t *testing.T) {
	const want = "Waiting for the network in submit_pod (<string>:6)"
	if got := text.CrashedIn(snapshot(t, "/usr/bin/python3", "-c", request)); got != want {
		t.Errorf("the title is %q, want %q", got, want)
	}
}
