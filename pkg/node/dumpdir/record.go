// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"cmp"
	"math"
	"path"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/linux/corename"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/safetext"
)

// record returns the record of a file according to its path. The process that created the file
// controls all of it.
func (r *Rules) record(name string, values corename.Values, c PathIdentity, s state) *v1alpha1.CoreDump {
	return &v1alpha1.CoreDump{Namespace: c.Namespace, Spec: v1alpha1.CoreDumpSpec{
		PodName:       c.Pod,
		ContainerName: c.Container,
		Process:       process(values, crashTime(values, s)),
		Capture: v1alpha1.Capture{
			Mode:     v1alpha1.CaptureFile,
			Identity: v1alpha1.IdentityClaimed,
			File:     printable(name),
			Handler:  r.Version,
		},
	}}
}

// id returns the ID of the dump, which stays the same until the file changes.
func (r *Rules) id(name string, crash time.Time, s state) string {
	return storage.NewID(crash, r.NodeName, name, strconv.FormatUint(s.ino, 10), strconv.FormatInt(s.modified().UnixNano(), 10))
}

// process returns what the name of a file contains about the process.
func process(values corename.Values, crash time.Time) v1alpha1.Process {
	path := strings.ReplaceAll(values['E'], "!", "/") // reverts corename.Escape
	p := v1alpha1.Process{
		Executable: cmp.Or(path, values['f']), // %e is the name of a thread
		Comm:       values['e'],
		Time:       metav1.NewTime(crash.UTC().Truncate(time.Second)),
	}
	p.PID, _ = number(values['p'], math.MaxInt32)
	p.HostPID, _ = number(values['P'], math.MaxInt32)
	if uid, ok := number(values['u'], math.MaxUint32); ok {
		p.UID = &uid
	}
	if n, ok := number(values['s'], 64); ok {
		p.Signal = int32(n)
		p.SignalName = corefile.SignalName(int(n))
	}
	return p
}

// number parses a number in the name of a file. ok is false if it is missing or exceeds limit.
func number(text string, limit int64) (n int64, ok bool) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n > limit {
		return 0, false
	}
	return n, true
}

// earliestTime is the earliest plausible time of a crash.
var earliestTime = time.Date(1990, 1, 1, 0, 0, 0, 0, time.UTC)

// crashTime returns the time in the name of the file, or its modification time. Both can be forged.
// If they are not plausible, it returns the change time, which the kernel sets. The result depends
// only on the file, so it is the same for each upload attempt.
func crashTime(values corename.Values, s state) time.Time {
	latest := s.changed().Add(24 * time.Hour)
	plausible := func(t time.Time) bool { return t.After(earliestTime) && t.Before(latest) }
	if n, ok := number(values['t'], math.MaxInt64); ok && plausible(time.Unix(n, 0)) {
		return time.Unix(n, 0)
	}
	if plausible(s.modified()) {
		return s.modified()
	}
	return s.changed()
}

// printable returns a path, quoted if it contains characters that are not printable ASCII.
func printable(name string) string {
	if safetext.IsPrintable(name) {
		return path.Clean(name)
	}
	return strconv.QuoteToASCII(name)
}
