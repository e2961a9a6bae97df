// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
)

const (
	// noSeries replaces the name of the series for a record that no other one can replace.
	noSeries = "-"
	// maxSeriesSize is the size in bytes from which object.Series omits further records.
	maxSeriesSize = 1 << 20
)

// seriesName returns the name of the series of a record without a group. It begins with the
// workload and a colon, and contains no white space.
func seriesName(c *v1alpha1.PodCrash) string {
	p := &c.Spec.Process
	if p.Snapshot {
		return noSeries
	}
	return url.QueryEscape(c.Workload()) + ":" + url.QueryEscape(c.Spec.ContainerName) + ":" + p.Remark()
}

// SeriesOf returns the series of a record: its group, or the echoes or the stops of its container
// in all pods of the workload. It returns the zero value for a snapshot, for a crash that was
// counted while its core was expected, and if the series is unknown.
func (h *History) SeriesOf(id string) crashgroup.Series {
	switch name, isOther := h.others[id]; {
	case !isOther:
		return h.groups.SeriesOf(id)
	case name == "" || name == noSeries:
		return crashgroup.Series{}
	default:
		return crashgroup.Series{Name: name, ByPod: true}
	}
}

// ForgetUnknownSeries lets Add read the records without a group again if their series is unknown.
// Release 5eb836a2 and earlier ones do not store it. No count changes.
func (h *History) ForgetUnknownSeries() {
	maps.DeleteFunc(h.others, func(id, name string) bool { return name == "" && !h.groups.Contains(id) })
}

// setSeries sets o.Series for o.Others. names is History.others.
func (o *object) setSeries(names map[string]string) {
	lines := map[string][]byte{}
	size := 0
	for i, id := range o.Others {
		if name := names[id]; name != "" && size < maxSeriesSize {
			line := lines[name]
			size -= len(line)
			if line == nil {
				line = []byte(name)
			}
			lines[name] = fmt.Append(line, " ", i)
			size += len(lines[name])
		}
	}
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(lines)) {
		fmt.Fprintf(&text, "%s\n", lines[name])
	}
	o.Series = text.String()
}

// others returns History.others.
func (o *object) others() map[string]string {
	names := make(map[string]string, len(o.Others))
	for _, id := range o.Others {
		names[id] = ""
	}
	for line := range strings.Lines(o.Series) {
		name, indexes, _ := strings.Cut(line, " ")
		for index := range strings.FieldsSeq(indexes) {
			if i, err := strconv.Atoi(index); err == nil && i >= 0 && i < len(o.Others) {
				names[o.Others[i]] = name
			}
		}
	}
	return names
}
