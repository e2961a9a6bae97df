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

func main() {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		remember()
		render(w)
	}))
	switch os.Args[1] {
	case "no-profile":
		runtime.MemProfileRate = 0
	case "spike":
		time.Sleep(20 * time.Second)
		for {
			remember()
		}
	}
	for range time.Tick(140 * time.Millisecond) {
		resp, err := server.Client().Get(server.URL)
		if err != nil {
			log.Fatal(err)
		}
		resp.Body.Close()
	}
}
