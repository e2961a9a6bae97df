// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command shop contains the services of the demo, each with one bug. The argument selects the
// service. Without an argument, it only waits.
package main

import (
	"bytes"
	"log"
	"net"
	_ "net/http/pprof" // for the heap profile of search
	"os"
	"os/signal"
	"syscall"
	"time"
	"unsafe"
)

// version is set by the linker.
var version = "1.0.0"

func main() {
	log.SetFlags(0)
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	switch os.Args[len(os.Args)-1] {
	case "cart":
		crashLikeC()
		priceOrder(&order{id: 1042, cents: 5990, code: "SUMMER"})
	case "payments":
		if _, err := os.ReadFile("/etc/shop/bank.yaml"); err != nil {
			log.Fatal("FATAL ", err)
		}
	case "orders":
		if _, err := net.Dial("tcp", "payments:8080"); err != nil {
			log.Fatal("FATAL ", err)
		}
	case "search":
		buildIndex()
	case "checkout":
		if version != "1.0.0" {
			time.Sleep(2 * time.Second) // until the first customer arrives
			log.Print("shipping to ", defaultAddress(nil))
		}
	}
	<-stop
}

type order struct {
	id, cents int
	code      string
}

type coupon struct{ percent int }

var coupons = map[string]*coupon{"WINTER": {percent: 10}}

func priceOrder(order *order) {
	log.Printf("pricing order %d with coupon %s", order.id, order.code)
	applyCoupon(order, coupons[order.code])
}

func applyCoupon(order *order, coupon *coupon) {
	order.cents -= order.cents * coupon.percent / 100
}

var index [][]byte

func buildIndex() {
	log.Print("loading all products into the index")
	for range time.Tick(100 * time.Millisecond) {
		index = append(index, bytes.Repeat([]byte{1}, 1<<20))
	}
}

func defaultAddress(addresses []string) string { return addresses[0] }

// crashLikeC removes Go's handler of SIGSEGV, so that the demo needs no C compiler.
func crashLikeC() {
	var action [4]uint64 // SIG_DFL
	const maskSize = 8
	_, _, _ = syscall.RawSyscall6(syscall.SYS_RT_SIGACTION, uintptr(syscall.SIGSEGV),
		uintptr(unsafe.Pointer(&action)), 0, maskSize, 0, 0)
}
