// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"fmt"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/util/words"
)

// reportGaps prints what the lists since the last call lack. It returns an error for skipped
// namespaces unless the output is a table, because programs ignore warnings. A stream of groups
// continues, so that one namespace does not silence the others.
func (l *lister) reportGaps() error {
	defer clear(l.gaps.Skipped)
	for _, namespace := range cli.SortedKeys(l.gaps.Skipped) {
		l.noteOnce(namespace, "warning: "+l.gaps.Skipped[namespace])
	}
	if l.gaps.CrashesForbidden {
		l.noteOnce(cluster.CrashesForbidden, "warning: "+cluster.CrashesForbidden)
	}
	if l.gaps.Counted {
		l.noteOnce(cluster.OnlyStored, "note: "+cluster.OnlyStored)
	}
	if n := len(l.gaps.Skipped); n > 0 && !l.isTable() && !l.streamsGroups() {
		return fmt.Errorf("the list is incomplete: the server has skipped %s", words.Count(n, "namespace"))
	}
	return nil
}

// noteOnce prints the first line about a topic on standard error.
func (l *lister) noteOnce(topic, line string) {
	if !l.noted[topic] {
		l.noted[topic] = true
		fmt.Fprintln(l.App.ErrOut, line)
	}
}
