// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/runtime"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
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
				found[i] = r.line(ctx, Record{PodCrash: c}, append(smallSources(c), fromPod))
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
		return row.Spec.Process.HasGroup() && text.CrashedIn(row.Status.Summary) == ""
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

// smallSources returns the stored sources of a crash that cost little. They need no part of a dump,
// and a search for another crash only if a crash loop has skipped the log.
func smallSources(c *v1alpha1.PodCrash) []logSource {
	switch {
	case c.Spec.Process.Exit == nil:
		return nil
	case c.Status.Log == v1alpha1.LogSkipped:
		return []logSource{fromGroup}
	}
	return []logSource{fromStore}
}

// line returns the line that explains a crash, or "". It reads only the given sources.
func (l *lineReader) line(ctx context.Context, r Record, sources []logSource) string {
	log, _ := firstLog(ctx, r, func(source logSource) (crashlog.Log, error) {
		access := logAccess{r.Namespace, source != fromPod}
		if !slices.Contains(sources, source) || !l.allows(access) {
			return crashlog.Log{}, cli.NotFoundf("the log is not requested")
		}
		log, err := l.logFrom(ctx, r, source)
		if cli.ExitCode(ctx, err) == cli.ExitForbidden {
			l.forbidden.Store(access, true)
		}
		return log, err
	})
	return log.Brief()
}

// StoredLine is like LogLines, for one group of exits. It reads only stored logs, and never the log
// of a pod or a part of a dump. It returns "" after any error.
func (s *Session) StoredLine(ctx context.Context, g *v1alpha1.CrashGroup) string {
	c, err := s.Crash(ctx, g.Namespace, g.Status.NewestCrash)
	if err != nil {
		return ""
	}
	reader := lineReader{Session: s}
	return reader.line(ctx, RecordOfCrash(c), smallSources(c))
}
