// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"example.io/coredump/pkg/plugin/explain"
)

// runTimeline returns the lines of a run in their order, or nil if t is nil.
func (v View) runTimeline(t *explain.Timeline, namespace string) node {
	if t == nil {
		return nil
	}
	return class("section", "timeline", heading(t.Heading), el("ol", nil, each(t.Lines, func(l explain.TimelineLine) node {
		return class("li", string(l.Kind)+"-line", class("span", "offset", text(l.Offset)), el("span", nil, v.timelineText(l, namespace)))
	})))
}

// timelineText returns the text of a line as a link to its record. A report names that record.
func (v View) timelineText(l explain.TimelineLine, namespace string) node {
	s := l.Readable()
	switch {
	case l.Record == "":
		return verbatim(s)
	case v.Base == "":
		return all(text(s+" "), el("small", nil, text("record "+l.Record)))
	}
	return v.link(CrashPath(namespace, l.Record), s)
}
