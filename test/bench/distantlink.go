// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// distantLink is a TCP proxy that imitates the link of a laptop to a server. Unlike a slowLink, it
// also delays handshakes, and all connections share its rate. It imitates neither the slow start
// of TCP nor lost packets.
type distantLink struct {
	roundTrip time.Duration
	rate      int          // bytes per second toward the client
	received  atomic.Int64 // bytes for the client

	mu   sync.Mutex
	free time.Time // when the link has sent all previous data
}

// serve forwards the connections of a listener to the address of a server, until the listener is
// closed.
func (l *distantLink) serve(listener net.Listener, address string) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		go func() {
			time.Sleep(l.roundTrip) // the handshake of TCP
			server, err := net.Dial("tcp", address)
			if err != nil {
				client.Close() // the client reports that
				return
			}
			go l.forward(server, client, func(int) time.Time { return time.Now() })
			l.forward(client, server, l.reserve)
		}()
	}
}

// reserve returns the time at which the link has sent n further bytes to the client.
func (l *distantLink) reserve(n int) time.Time {
	l.received.Add(int64(n))
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); l.free.Before(now) {
		l.free = now
	}
	l.free = l.free.Add(time.Duration(n) * time.Second / time.Duration(l.rate))
	return l.free
}

// forward copies one direction of a connection, and then closes to. Data arrives half a round trip
// after the result of sent.
func (l *distantLink) forward(to, from net.Conn, sent func(n int) time.Time) {
	type packet struct {
		data    []byte
		arrival time.Time
	}
	packets := make(chan packet, 128) // like the window of TCP
	defer close(packets)
	go func() {
		defer to.Close()
		for p := range packets {
			time.Sleep(time.Until(p.arrival))
			_, _ = to.Write(p.data) // the other direction notices an error, and closes from
		}
	}()
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		packets <- packet{bytes.Clone(buffer[:n]), sent(n).Add(l.roundTrip / 2)}
	}
}
