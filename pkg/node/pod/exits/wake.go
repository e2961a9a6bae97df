// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
	"k8s.io/klog/v2"
)

const (
	// minPause is the shortest pause between two lists of the containers.
	minPause = 50 * time.Millisecond
	// maxWatches limits the watched directories, because the kubelet shares the limit of root. A
	// pod needs one, and another one for each container.
	maxWatches = 2048
	// logDepth is the depth of the directories with logs: POD/CONTAINER.
	logDepth = 2
)

// repeat calls f in each interval until ctx ends, and more often after a value from closed. The
// runtime closes the log of a run just before it reports the end. The kubelet can remove both
// within a second.
func repeat(ctx context.Context, closed <-chan struct{}, f func()) {
	woken := time.Now().Add(-2 * interval)
	for ctx.Err() == nil {
		f()
		pause := min(time.Since(woken)/2, interval)
		select {
		case <-ctx.Done():
		case <-time.After(minPause):
		}
		select {
		case <-ctx.Done():
		case <-closed:
			woken = time.Now()
		case <-time.After(pause - minPause):
		}
	}
}

// logWatch watches the directories of container logs. It uses inotify(7) directly, because package
// fsnotify reports each write to a log, and not that it is closed.
type logWatch struct {
	fd   int
	dirs map[int32]logDir // by watch descriptor
	// err is the first error of a watch.
	err error
}

type logDir struct {
	path  string
	depth int
}

// watchLogs sends a value to closed whenever a log below root has been closed, until ctx ends. It
// does not block for that. Where a watch fails, only the interval of repeat remains.
func watchLogs(ctx context.Context, root logDir, closed chan<- struct{}) {
	warn := func(err error) {
		klog.FromContext(ctx).Info("Failed to watch the logs of containers; quick exits can be missed", "path", root.path, "err", err)
	}
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		warn(err)
		return
	}
	events := os.NewFile(uintptr(fd), "inotify")
	defer events.Close()
	defer context.AfterFunc(ctx, func() { _ = events.SetReadDeadline(time.Now()) })()
	w := logWatch{fd: fd, dirs: map[int32]logDir{}}
	w.add(root)
	warned := false
	for buffer := make([]byte, 16<<10); ; {
		if w.err != nil && !warned {
			warned = true
			warn(w.err)
		}
		n, err := events.Read(buffer)
		if err != nil {
			return
		}
		if w.handle(buffer[:n], root) {
			select {
			case closed <- struct{}{}:
			default:
			}
		}
	}
}

// add watches a directory and those below it.
func (w *logWatch) add(dir logDir) {
	mask := uint32(unix.IN_CREATE | unix.IN_ONLYDIR)
	if dir.depth == logDepth {
		mask = unix.IN_CLOSE_WRITE | unix.IN_ONLYDIR
	}
	wd := -1
	err := fmt.Errorf("there are more than %d directories", maxWatches)
	if len(w.dirs) < maxWatches {
		wd, err = unix.InotifyAddWatch(w.fd, dir.path, mask)
	}
	if err != nil {
		if removed := errors.Is(err, unix.ENOENT) && dir.depth > 0; !removed && w.err == nil {
			w.err = err
		}
		return
	}
	w.dirs[int32(wd)] = dir
	if dir.depth == logDepth {
		return
	}
	entries, _ := os.ReadDir(dir.path) // it can have been removed
	for _, e := range entries {
		if e.IsDir() {
			w.add(logDir{filepath.Join(dir.path, e.Name()), dir.depth + 1})
		}
	}
}

// handle follows the events of one read, and reports whether a log can have been closed.
func (w *logWatch) handle(events []byte, root logDir) (closed bool) {
	for len(events) >= unix.SizeofInotifyEvent {
		var e unix.InotifyEvent
		_, _ = binary.Decode(events, binary.NativeEndian, &e) // the length is sufficient
		name, _, _ := bytes.Cut(events[unix.SizeofInotifyEvent:][:e.Len], []byte{0})
		events = events[unix.SizeofInotifyEvent+e.Len:]
		switch dir, known := w.dirs[e.Wd]; {
		case e.Mask&unix.IN_Q_OVERFLOW != 0:
			clear(w.dirs)
			w.add(root)
			closed = true
		case e.Mask&unix.IN_IGNORED != 0:
			delete(w.dirs, e.Wd)
		case e.Mask&unix.IN_CLOSE_WRITE != 0:
			closed = true
		case e.Mask&unix.IN_ISDIR != 0 && known:
			w.add(logDir{filepath.Join(dir.path, string(name)), dir.depth + 1})
		}
	}
	return closed
}
