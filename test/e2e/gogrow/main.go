// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command gogrow is a server that runs out of memory; see ../grow/grow.c. Each request leaks in
// remember, and then uses more memory for a short time in render.
package main

import (
	"bytes"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	_ "net/http/pprof"
	"os"
	"runtime"
	"runtime/debug"
	"time"
)

var kept [][]byte

func remember() { kept = append(kept, fill(make([]byte, 1<<19))) }

func render(w io.Writer) { _, _ = w.Write(bytes.Repeat([]byte{1}, 2<<20)[:1]) }

func fill(b []byte) []byte {
	for i := 0; i < len(b); i += 4096 {
		b[i] = 1
	}
	return b
}

// loadIndex holds some MiB for a time, and then returns them to the kernel.
func loadIndex(mib int, d time.Duration) {
	var index [][]byte
	for range mib {
		index = append(index, fill(make([]byte, 1<<20)))
	}
	time.Sleep(d)
	runtime.KeepAlive(index)
	debug.FreeOSMemory()
}

func main() {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		remember()
		render(w)
	}))
	switch os.Args[1] {
	case "no-profile":
		runtime.MemProfileRate = 0
	case "index":
		loadIndex(100, time.Hour)
	case "after-index":
		loadIndex(143, 10*time.Second) // 90% of 160 MiB
	case "spike":
		time.Sleep(20 * time.Second)
		for {
			remember()
		}
	}
	for range time.Tick(200 * time.Millisecond) {
		resp, err := server.Client().Get(server.URL)
		if err != nil {
			log.Fatal(err)
		}
		resp.Body.Close()
	}
}
