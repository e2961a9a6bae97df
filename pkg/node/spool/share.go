// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// maxShare is the number of bytes that each owner can lock in a file of shares.
const maxShare = 1 << 10

// CaptureSlot is like Spool.StepSlot for the copy of a core, but the pods share the slots. The pod
// of the entry gets at most half of them, and fewer while other pods use some.
func (w *Writer) CaptureSlot(n int) (release func(), ok bool, err error) {
	return w.spool.sharedSlot("", podHashOf(w.name), n)
}

// TraceSlot is like CaptureSlot for the stack traces of a dump that is dropped.
func (w *Writer) TraceSlot(n int) (release func(), ok bool, err error) {
	return w.spool.sharedSlot("trace-", podHashOf(w.name), n)
}

// AnswerSlot is like Writer.CaptureSlot for a long wait for the decision about an entry. Test
// crashes have no entry, and pass an empty name.
func (s *Spool) AnswerSlot(entry string, n int) (release func(), ok bool, err error) {
	return s.sharedSlot("answer-", podHashOf(entry), n)
}

// SnapshotSlot is like Writer.CaptureSlot for a snapshot, but the namespaces share the slots.
func (s *Spool) SnapshotSlot(namespace string, n int) (release func(), ok bool, err error) {
	return s.sharedSlot("snapshot-", hashUID(namespace), n)
}

// sharedSlot does not give the last k slots to an owner that already has k. So an owner can use
// about half of what the others leave, and a few pods of one tenant cannot use all slots either.
// owner is the hash of a pod or a namespace.
func (s *Spool) sharedSlot(prefix, owner string, n int) (release func(), ok bool, err error) {
	shares, err := s.root.OpenFile(slotsDir+"/"+prefix+"shares", os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, false, fmt.Errorf("count the running captures: %w", err)
	}
	used, ok, err := lockShare(shares, owner, min((n+1)/2, maxShare))
	var releaseSlot func()
	if ok {
		releaseSlot, ok, err = s.slot(prefix, n-used)
	}
	if !ok {
		shares.Close()
		return nil, false, err
	}
	return func() { releaseSlot(); shares.Close() }, true, nil
}

// lockShare locks the first free one of n bytes that belong to an owner, and returns its index. The
// lock ends when the file is closed. The file stays empty, so that pods leave nothing behind; see
// "Open file description locks" in fcntl(2).
func lockShare(shares *os.File, owner string, n int) (index int, ok bool, err error) {
	hash, _ := strconv.ParseUint(owner, 16, 48) // 0 for all processes without a known pod
	for i := range n {
		lock := unix.Flock_t{Type: unix.F_WRLCK, Start: int64(hash)*maxShare + int64(i), Len: 1}
		err := unix.FcntlFlock(shares.Fd(), unix.F_OFD_SETLK, &lock)
		if err == nil {
			return i, true, nil
		}
		if err != unix.EAGAIN {
			return 0, false, fmt.Errorf("count the running captures: %w", err)
		}
	}
	return 0, false, nil
}
