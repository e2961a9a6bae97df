// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"cmp"
	"time"
)

// A piece is the data of one request. Larger pieces spend less of their time waiting for the
// response, but they need memory, and the unwritten ones are lost when the process is killed.
const (
	minPiece = 256 << 10
	// basePiece is the size that each download on a fast link reaches.
	basePiece = 2 << 20
	// maxPiece limits larger pieces, and maxBuffers their sum for all workers.
	maxPiece   = 16 << 20
	maxBuffers = 64 << 20
	// A piece is halved if its request takes at least pieceTime, and at least pieceDelays times the
	// delay of the link. Such a request waits for its response for only a small part of its time.
	pieceTime   = time.Second
	pieceDelays = 5
	// maxPieceTime limits that time. A proxy can hold back a response until it is complete, and
	// the request would then seem to stall.
	maxPieceTime = stallTimeout / 3
)

// pieceSizer chooses the sizes of one worker's pieces, and owns their buffer.
type pieceSizer struct {
	size, limit int64
	workers     int
	memory      []byte
	// delay is the wait for a response. It rises slowly, because a long wait can include the data
	// of other workers.
	delay time.Duration
}

// newPieceSizer returns a pieceSizer for a range of length bytes. Pieces above basePiece have at
// most a sixteenth of the range, so that all workers stay busy until near its end.
func newPieceSizer(length int64, workers int) *pieceSizer {
	limit := min(maxPiece, maxBuffers/int64(workers), length/16>>20<<20) // whole MiB
	return &pieceSizer{size: minPiece, limit: max(limit, basePiece), workers: workers,
		memory: make([]byte, min(length, basePiece))}
}

// buffer returns n bytes, which are valid until the next call.
func (p *pieceSizer) buffer(n int64) []byte {
	if n > int64(len(p.memory)) {
		p.memory = make([]byte, n)
	}
	return p.memory[:n]
}

// adapt sets the next size from the times of the last piece. read includes the wait for the
// response. The size at most doubles, so a kill loses about as much as the call has written, or
// less.
func (p *pieceSizer) adapt(wait, read, write time.Duration) {
	p.delay = min(wait, cmp.Or(2*p.delay, wait))
	// A larger piece gains nothing if the other workers keep the output busy during a request.
	outputWaits := read > time.Duration(p.workers-1)*write
	switch {
	case read >= min(max(pieceTime, pieceDelays*p.delay), maxPieceTime):
		p.size = max(p.size/2, minPiece)
	case p.size < basePiece || outputWaits:
		p.size = min(2*p.size, p.limit)
	}
}
