// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// ErrSkipped means that a table is right, except for the namespaces that its warnings name.
var ErrSkipped = errors.New("the list has skipped namespaces")

var (
	// groupRow matches the namespace, if any, the workload and the count in a row of a table.
	groupRow = regexp.MustCompile(`(?m)^(?:(\S+) +)?(\w+)-[0-9a-f]{10} (?:.*? )? ([0-9]+)\+?  `)
	skipped  = regexp.MustCompile(v1alpha1.SkippedWarning + `([^:]+):.*`)
)

// CheckGroups returns an error unless the output of list --group has one group for each workload,
// with all of its crashes. Only records that have arrived since the request can be missing.
func (b *Bucket) CheckGroups(namespace string, requested time.Time, table string) error {
	least := b.Counts(namespace, requested)
	most := b.Counts(namespace, b.Now())
	for _, row := range groupRow.FindAllStringSubmatch(table, -1) {
		name := cmp.Or(row[1], namespace) + "/" + row[2]
		if n, _ := strconv.ParseInt(row[3], 10, 64); n < least[name] || n > most[name] {
			return fmt.Errorf("the group of %s counts %d crashes, want %d to %d", name, n, least[name], most[name])
		}
		delete(least, name)
		delete(most, name)
	}
	warnings := skipped.FindAllStringSubmatch(table, -1)
	for _, w := range warnings {
		maps.DeleteFunc(least, func(name string, _ int64) bool { return strings.HasPrefix(name, w[1]+"/") })
	}
	switch {
	case len(least) > 0:
		return fmt.Errorf("%d groups are missing, such as %.100s, in:\n%.700s", len(least), fmt.Sprint(least), table)
	case len(warnings) > 0:
		return fmt.Errorf("%w (%d): %s", ErrSkipped, len(warnings), warnings[0][0])
	}
	return nil
}
