// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"errors"
	"fmt"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
)

// These limits bound the memory for an object. Its size alone does not: the three bytes "{},"
// become a struct with hundreds of bytes.
const (
	maxIDs = maxSize / idSize
	// maxValues is the maximum number of values other than IDs. The shortest ones are labels.
	maxValues = maxGroupsSize / labelSize
	labelSize = int64(len(`"abc":"",`))
	// maxEntries is the maximum length of most lists and maps in a group; see entryLimit. Released
	// programs reject a history with a longer one, also in a field that they do not know.
	maxEntries = max(v1alpha1.MaxGroupVersions, v1alpha1.MaxGroupNodes, v1alpha1.MaxGroupFrames, v1alpha1.MaxEarlierGroups)
	// maxDepth is the maximum number of lists and maps that contain each other.
	maxDepth = 16
	// fewIDs is the number of IDs up to which their length does not matter.
	fewIDs = 10_000
)

// shape contains the numbers of separators between the values in the JSON of an object. A list has
// one value more.
type shape struct {
	groups, ids, values int64
	// err describes a part that gc cannot have written. The numbers can then be too low.
	err error
}

// entryLimit returns the maximum length of the list or map in a field of a group. Package json
// accepts other spellings of the names, which get the lowest limit.
func entryLimit(field []byte) int64 {
	switch string(field) {
	case "days", "hours":
		return v1alpha1.MaxGroupDays
	case "labels": // those of one record
		return storage.MaxRecordSize / labelSize
	}
	return maxEntries
}

// collection is a list or map that has not ended yet.
type collection struct {
	field   []byte
	entries int64
}

// shapeOf counts the values without decoding them. data does not have to be valid.
func shapeOf(data []byte) (s shape) {
	var text []byte                   // the last string
	var open [maxDepth + 1]collection // by depth
	depth := 0
	inIDs := false
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '"':
			end := endOfString(data, i+1)
			text = data[i+1 : end]
			i = end
		case ':':
			inIDs = string(text) == "crashes" || string(text) == "others"
		case '{', '[':
			if depth == maxDepth {
				return shape{err: fmt.Errorf("its values are nested in more than %d levels", maxDepth)}
			}
			depth++
			open[depth] = collection{field: text, entries: 1}
		case '}', ']':
			depth = max(0, depth-1)
			inIDs = false
		case ',':
			switch {
			case inIDs:
				s.ids++
			case depth == 2:
				s.groups++
			default:
				s.values++
				c := &open[depth]
				c.entries++
				if limit := entryLimit(c.field); c.entries > limit {
					return shape{err: fmt.Errorf("the field %.40q has more than %d values", c.field, limit)}
				}
			}
		}
	}
	if s.ids > max(fewIDs, int64(len(data))/idSize) {
		s.err = errors.New("its IDs of crashes are too short")
	}
	return s
}

// endOfString returns the index of the next quote from i on that is not escaped, or len(data).
func endOfString(data []byte, i int) int {
	for ; i < len(data) && data[i] != '"'; i++ {
		if data[i] == '\\' {
			i++
		}
	}
	return min(i, len(data))
}

// check returns an error that names the limit which the object exceeds, if any.
func (s shape) check() error {
	switch {
	case s.groups >= crashgroup.MaxGroups:
		return fmt.Errorf("it has more than %d groups", crashgroup.MaxGroups)
	case s.ids >= maxIDs:
		return fmt.Errorf("it has more than %d IDs of crashes", maxIDs)
	case s.values >= maxValues:
		return fmt.Errorf("its groups have more than %d values", maxValues)
	}
	return s.err
}
