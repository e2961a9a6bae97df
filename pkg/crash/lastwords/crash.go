// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// Of returns the last words in the log of a process. Only crashes have them.
func Of(p *v1alpha1.Process, log []byte) Words {
	if !p.HasGroup() {
		return Words{}
	}
	if p.Exit != nil {
		return OfExit(log, p.Exit.Code, p.Time.Time)
	}
	if lines, ok := Relayed(log, p.PID); ok && IsRelayed(p.Executable) {
		return Words{Lines: lines}
	}
	return Find(log, p.Time.Time)
}

// Label returns a name for the lines. It contains their age if they may belong to another event.
func (w Words) Label() string {
	if w.Before > pause {
		return "log, " + w.Before.String() + " earlier"
	}
	return "log"
}
