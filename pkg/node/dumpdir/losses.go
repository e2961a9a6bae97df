// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strings"
	"time"

	"example.io/coredump/pkg/node/upload"
)

// usualCoreName distinguishes the names that begin with "core": those from a core_pattern have a
// process ID or a time, or nothing else. core-site.xml and coredns.lock do not match.
var usualCoreName = regexp.MustCompile(`^core(dump)?$|\d`)

// checkEmpty checks an empty file that would be selected if it contained a core. The file stays,
// because only its name suggests a core. The result is nil while the kernel may still write it, and
// otherwise the reason why it is not uploaded.
func (s *Source) checkEmpty(ctx context.Context, f *File) error {
	if time.Since(stateOf(&f.stat).changed()) < s.opts.Settle {
		return nil
	}
	if f.hasWriter() == writerOpen {
		return upload.ErrChanged // the first write starts another scan
	}
	if err := s.checkNotCopy(f); err != nil {
		return err
	}
	if usualCoreName.MatchString(f.base) {
		s.reportEmptyCore(ctx, f, "")
	}
	return &IgnoredError{f.path, ignoredContent}
}

// reportEmptyCore reports a finished file to its pod if it is empty. On a full disk, the kernel can
// often create a core file, but not write to it. host is the host name in the file's name, or "".
func (s *Source) reportEmptyCore(ctx context.Context, f *File, host string) {
	claimed, err := s.opts.Rules.identity(f.path, host)
	if f.stat.Size > 0 || err != nil || s.opts.Cluster == nil {
		return
	}
	written := stateOf(&f.stat).changed()
	owner, ok := s.opts.Cluster.KnownOwner(claimed, written)
	// The next crash can replace the file by one with the same name.
	if ok && !s.problems.known(f.path, fmt.Sprint("empty at ", written.UnixNano())) {
		owner.ReportEmpty(ctx, f.base, written)
	}
}

// reportIgnoredCore reports an ignored file in mode file, if it may be a core that the kernel has
// written with another core_pattern than the rules expect.
func (s *Source) reportIgnoredCore(name string, reason IgnoreReason) {
	namedLikeCore := reason == ignoredName && strings.HasPrefix(path.Base(name), corePrefix)
	if !namedLikeCore || !s.opts.ModeFile || s.opts.Cluster == nil {
		return
	}
	f, err := s.root.open(name)
	if err != nil {
		return // it is gone, or not a regular file
	}
	defer f.Close()
	switch err := s.checkNotCopy(f); {
	case errors.Is(err, errPodsUnknown):
		s.Rescan()
	case err == nil && !s.problems.known(name, "ignored core"):
		s.opts.Reporter.CoreIgnored()
	}
}
