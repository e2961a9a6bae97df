// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/runtime"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/crashlog"
)

const (
	// MaxLogLines is the number of rows of a list for which LogLines reads a log.
	MaxLogLines = 20
	// LogLinesTimeout is the time that a list can wait for all its logs.
	LogLinesTimeout = 1500 * time.Millisecond
	// logReaders is the number of logs that are read at once.
	logReaders = 8
)

// LogLines returns the line of the log that explains each row of a list. A row is a *PodCrash or a
// *CrashGroup. LogLines reads only the logs of the first MaxLogLines rows without a crash location.
// Other rows have no entry, nor do those with a log that is forbidden, missing or not read within
// the timeout. The lines can contain secrets, and are not escaped.
func (s *Session) LogLines(ctx context.Context, rows []runtime.Object, timeout time.Duration) map[runtime.Object]string {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r := &lineReader{Session: s}
	var wanted []runtime.Object
	for _, row := range rows {
		if len(wanted) < MaxLogLines && lacksLocation(row) {
			wanted = append(wanted, row)
		}
	}
	found := make([]string, len(wanted))
	var readers errgroup.Group
	readers.SetLimit(logReaders)
	for i, row := range wanted {
		readers.Go(func() error {
			if c := r.crashOf(ctx, row); c != nil {
				found[i] = r.log(ctx, Record{PodCrash: c}).Brief()
			}
			return nil
		})
	}
	_ = readers.Wait() // they return no errors
	lines := map[runtime.Object]string{}
	for i, line := range found {
		if line != "" {
			lines[wanted[i]] = line
		}
	}
	return lines
}

func lacksLocation(row runtime.Object) bool {
	switch row := row.(type) {
	case *v1alpha1.PodCrash:
		return row.Spec.Process.HasGroup() && crash.CrashedIn(row.Status.Summary) == ""
	case *v1alpha1.CrashGroup:
		return crash.GroupCrashedIn(row) == ""
	}
	return false
}

// lineReader reads the logs of a list. It is safe for concurrent use.
type lineReader struct {
	*Session
	forbidden sync.Map // of logAccess
}

// logAccess is the permission to read the stored logs of a namespace, or those of its pods.
type logAccess struct {
	namespace string
	stored    bool
}

// allows reports whether no request has been refused yet.
func (l *lineReader) allows(a logAccess) bool {
	_, forbidden := l.forbidden.Load(a)
	return !forbidden
}

// crashOf returns the crash of a row, which is the newest one for a group, or nil.
func (l *lineReader) crashOf(ctx context.Context, row runtime.Object) *v1alpha1.PodCrash {
	switch row := row.(type) {
	case *v1alpha1.PodCrash:
		return row
	case *v1alpha1.CrashGroup:
		if l.allows(logAccess{row.Namespace, true}) || l.allows(logAccess{row.Namespace, false}) {
			if c, err := l.Crash(ctx, row.Namespace, row.Status.NewestCrash); err == nil {
				return c
			}
		}
	}
	return nil
}

// log is like ReadLog, with fewer requests. It downloads no part of a dump, and searches for the
// log of another crash only if a crash loop has skipped this one.
func (l *lineReader) log(ctx context.Context, r Record) (log crashlog.Log) {
	read := func(stored bool, source func(context.Context, Record) (crashlog.Log, error)) bool {
		access := logAccess{r.Namespace, stored}
		if !l.allows(access) {
			return false
		}
		found, err := source(ctx, r)
		if err == nil {
			log = found
		} else if cli.ExitCode(ctx, err) == cli.ExitForbidden {
			l.forbidden.Store(access, true)
		}
		return err == nil
	}
	exit := r.Spec.Process.Exit != nil
	if exit && read(true, l.storedLog) {
		return log
	}
	// After a failed probe, only a stored log still has the message of the kubelet.
	if read(false, l.podLog) && (!exit || !r.Spec.Process.Exit.Ending.ByKubelet() || log.Words.Lines != nil) {
		return log
	}
	if exit && r.Status.Log == v1alpha1.LogSkipped {
		read(true, l.nearestLog)
	}
	return log
}

// StoredLine is like LogLines, for one group of exits. It reads only stored logs, and never the log
// of a pod or a part of a dump. It returns "" after any error.
func (s *Session) StoredLine(ctx context.Context, g *v1alpha1.CrashGroup) string {
	c, err := s.Crash(ctx, g.Namespace, g.Status.NewestCrash)
	if err != nil || c.Spec.Process.Exit == nil {
		return ""
	}
	read := s.storedLog
	if c.Status.Log == v1alpha1.LogSkipped {
		read = s.nearestLog
	}
	log, _ := read(ctx, RecordOfCrash(c))
	return log.Brief()
}
