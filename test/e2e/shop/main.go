// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command shop is a service that a rollout can break in three ways: with an image that has the file
// /bug, with the variable MODE, and with a memory limit below what the variable CACHE needs. It
// logs its arguments and variables. With the argument probe, it only checks that it lacks that
// file.
package main

import (
	"os"
	"os/signal"
	"syscall"
)

type order struct{ price int }

var cache []byte

func main() {
	_, missing := os.Stat("/bug")
	if os.Args[1] == "probe" {
		if missing == nil {
			os.Exit(1)
		}
		return
	}
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	mode := os.Getenv("MODE")
	println("ERROR cannot log in with", os.Args[1], mode)
	if missing == nil {
		println(total(nil))
	}
	configure(mode)
	if os.Getenv("CACHE") != "" {
		cache = make([]byte, 100<<20)
		for i := 0; i < len(cache); i += 4096 {
			cache[i] = 1
		}
	}
	<-stop
}

//go:noinline
func total(o *order) int { return o.price }

func configure(mode string) {
	if mode != "" {
		panic("unknown mode " + mode)
	}
}
