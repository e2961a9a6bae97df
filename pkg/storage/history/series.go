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
	// maxNewErrors is the number of IDs in object.NewErrors, which then has less than 1 MiB.
	maxNewErrors = 30_000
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

// SeriesOf returns the name of the series of a record: its group, or the echoes or the stops of its
// container in all pods of the workload. It returns "" if no other record can replace it: for a
// snapshot, for a crash that was counted while its core was expected, and if the series is unknown.
func (h *History) SeriesOf(id string) string {
	switch name, isOther := h.others[id]; {
	case !isOther:
		return h.groups.GroupOf(id)
	case name == noSeries:
		return ""
	default:
		return name
	}
}

// Series describes the series with a name that SeriesOf has returned.
func (h *History) Series(name string) crashgroup.Series {
	if series, isGroup := h.groups.Series(name); isGroup {
		return series
	}
	return crashgroup.Series{ByPod: true}
}

// HasNewError reports whether a record had status.newError. It reports false if that is unknown.
func (h *History) HasNewError(id string) bool { return h.newErrors[id] }

// setNewErrors sets o.NewErrors to the newest IDs of History.newErrors that are stored.
func (o *object) setNewErrors(newErrors map[string]bool, stored func(id string) bool) {
	ids := slices.Sorted(maps.Keys(newErrors))
	ids = slices.DeleteFunc(ids, func(id string) bool { return stored != nil && !stored(id) })
	o.NewErrors = strings.Join(ids[max(0, len(ids)-maxNewErrors):], " ")
}

// newErrors returns History.newErrors.
func (o *object) newErrors() map[string]bool {
	ids := map[string]bool{}
	for id := range strings.FieldsSeq(o.NewErrors) {
		if len(ids) < maxNewErrors {
			ids[id] = true
		}
	}
	return ids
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
