// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// maxShare is the number of bytes that each pod can lock in a file of shares.
const maxShare = 1 << 10

// CaptureSlot is like Spool.StepSlot for the copy of a core, but the pods share the slots. The pod
// of the entry gets at most half of them, and fewer while other pods use some.
func (w *Writer) CaptureSlot(n int) (release func(), ok bool, err error) { return w.sharedSlot("", n) }

// TraceSlot is like CaptureSlot for the stack traces of a dump that is dropped.
func (w *Writer) TraceSlot(n int) (release func(), ok bool, err error) {
	return w.sharedSlot("trace-", n)
}

// sharedSlot does not give the last k slots to a pod that already has k. So a pod can use about
// half of what the others leave, and a few pods of one tenant cannot use all slots either.
func (w *Writer) sharedSlot(prefix string, n int) (release func(), ok bool, err error) {
	shares, err := w.spool.root.OpenFile(slotsDir+"/"+prefix+"shares", os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, false, fmt.Errorf("count the running captures of the pod: %w", err)
	}
	used, ok, err := lockShare(shares, podHashOf(w.name), min((n+1)/2, maxShare))
	var releaseSlot func()
	if ok {
		releaseSlot, ok, err = w.spool.slot(prefix, n-used)
	}
	if !ok {
		shares.Close()
		return nil, false, err
	}
	return func() { releaseSlot(); shares.Close() }, true, nil
}

// lockShare locks the first free one of n bytes that belong to a pod, and returns its index. The
// lock ends when the file is closed. The file stays empty, so that pods leave nothing behind; see
// "Open file description locks" in fcntl(2).
func lockShare(shares *os.File, podHash string, n int) (index int, ok bool, err error) {
	pod, _ := strconv.ParseUint(podHash, 16, 48) // 0 for all processes without a known pod
	for i := range n {
		lock := unix.Flock_t{Type: unix.F_WRLCK, Start: int64(pod)*maxShare + int64(i), Len: 1}
		err := unix.FcntlFlock(shares.Fd(), unix.F_OFD_SETLK, &lock)
		if err == nil {
			return i, true, nil
		}
		if err != unix.EAGAIN {
			return 0, false, fmt.Errorf("count the running captures of the pod: %w", err)
		}
	}
	return 0, false, nil
}
