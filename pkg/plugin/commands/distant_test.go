// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"debug/elf"
	"encoding/hex"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage/contextarchive"
)

// These tests count requests and bytes, which determine the time on a distant link.

// processWithThreads returns a process with stacks of 32 KiB, and with a heap before them that
// compresses to a quarter. Each stack has its own bytes at its stack pointer.
func processWithThreads(threads, heapSize int) corefiletest.Process {
	const stackSize, used = 32 << 10, 256
	noise := clustertest.Noise(threads*used + heapSize/4)
	heap := bytes.Join(slices.Collect(slices.Chunk(noise[threads*used:], 1<<10)), make([]byte, 3<<10))
	p := corefiletest.Process{Machine: elf.EM_X86_64, Signal: 11, PID: 1, XStateSize: 2696}
	p.Mappings = []corefiletest.Mapping{{Start: 1 << 30, Size: 1 << 30, Bytes: heap}}
	for i := range threads {
		stack := corefiletest.Mapping{Start: 1<<40 + uint64(i)<<23, Size: stackSize, Bytes: make([]byte, stackSize)}
		copy(stack.Bytes[stackSize/2:], noise[i*used:][:used])
		p.Mappings = append(p.Mappings, stack)
		p.Threads = append(p.Threads, corefiletest.Thread{TID: int64(i + 1), SP: stack.Start + stackSize/2})
	}
	return p
}

// readAllStacks returns a replacement for gdb that reads the top of each stack in the order of
// "thread apply all bt".
func readAllStacks(p corefiletest.Process) func(context.Context, cli.Program) error {
	return func(_ context.Context, gdb cli.Program) error {
		const connect = "target remote "
		i := slices.IndexFunc(gdb.Args, func(arg string) bool { return strings.HasPrefix(arg, connect) })
		socket, err := net.Dial("unix", strings.TrimPrefix(gdb.Args[i], connect))
		if err != nil {
			return err
		}
		defer socket.Close()
		replies := bufio.NewReader(socket)
		ask := func(request string) string {
			var sum byte
			for _, b := range []byte(request) {
				sum += b
			}
			fmt.Fprintf(socket, "$%s#%02x", request, sum)
			reply, _ := replies.ReadString('#')
			return reply
		}
		for i, thread := range slices.Backward(p.Threads) {
			stack := p.Mappings[i+1]
			want := hex.EncodeToString(stack.Bytes[thread.SP-stack.Start:][:64])
			ask(fmt.Sprintf("Hg%x", thread.TID))
			if got := ask(fmt.Sprintf("m%x,40", thread.SP)); !strings.HasSuffix(got, "$"+want+"#") {
				return fmt.Errorf("the stack of thread %d is %q, want %s", thread.TID, got, want)
			}
		}
		return nil
	}
}

func TestAllStacksOfManyThreadsNeedFewRequests(t *testing.T) {
	p := processWithThreads(1000, 16<<20)
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, corefiletest.Build(p))
	c.InstallOnly("gdb")
	c.Exec = readAllStacks(p)
	c.Expect(0, nil, "debug", "checkout")
	if len(c.Requests) > 20 || c.Sent > 2<<20 {
		t.Errorf("debug reads %d bytes with %d requests, want at most 2 MiB and 20", c.Sent, len(c.Requests))
	}
}

func TestDebugNeedsOneConnection(t *testing.T) {
	p := processWithThreads(10, 4<<20)
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, corefiletest.Build(p))
	c.HTTP = httptest.NewUnstartedServer(c.HTTP.Config.Handler)
	c.HTTP.EnableHTTP2 = true
	c.HTTP.StartTLS()
	defer c.HTTP.Close()
	clients := map[string]bool{}
	c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
		clients[r.RemoteAddr] = true
		return false
	}
	c.InstallOnly("gdb")
	c.Exec = readAllStacks(p)
	c.Expect(0, nil, "debug", "checkout", "--insecure-skip-tls-verify", "--token=x")
	if len(clients) != 1 {
		t.Errorf("debug opens the connections %v, want one", clients)
	}
}

func TestMinimalCoreMovesNoMoreThanTheWholeOne(t *testing.T) {
	c := clustertest.New(t, Command)
	stored := int(c.Dump("checkout", time.Hour, corefiletest.Build(processWithThreads(1000, 1<<20))).Status.StoredSize)
	c.Expect(0, []string{".minimal.core"}, "download", "checkout", "--minimal", "-o", c.Dir)
	if len(c.Requests) > 20 || c.Sent > stored*12/10 {
		t.Errorf("--minimal reads %d of %d stored bytes with %d requests", c.Sent, stored, len(c.Requests))
	}
}

func TestFirstDebugMovesOnlyWhatIsStored(t *testing.T) {
	p := processWithThreads(10, 1<<20)
	program := bytes.Repeat(clustertest.Noise(16<<10), 200)
	digest := fmt.Sprintf("%x", sha256.Sum256(program))
	p.Mappings = append(p.Mappings, corefiletest.Mapping{
		Start: 1 << 44, Size: 4096, Path: "/app/server", Exec: true, Bytes: corefiletest.FilePage(p.Machine, nil, false),
	})
	p.Phdr, p.Entry = 1<<44+64, 1<<44+100
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, corefiletest.Build(p))
	digests := contextarchive.EncodeDigests([]contextarchive.Digest{{Executable: true, SHA256: digest}})
	c.AddContext(d, contextarchive.File{Name: contextarchive.DigestsFile, Data: digests})
	c.Modules = map[string][]byte{digest: program}
	c.InstallOnly("gdb")
	c.Exec = func(ctx context.Context, gdb cli.Program) error {
		if got, err := os.ReadFile(gdb.Args[len(gdb.Args)-1]); err != nil || !bytes.Equal(got, program) {
			t.Errorf("the executable has %d bytes, want the %d of the program: %v", len(got), len(program), err)
		}
		return readAllStacks(p)(ctx, gdb)
	}
	c.Expect(0, nil, "debug", "checkout")
	if stored := int(d.Status.StoredSize) + len(clustertest.Compress(program)); c.Sent > stored*11/10 {
		t.Errorf("debug reads %d bytes, but the core and the program have %d in the store", c.Sent, stored)
	}
}
