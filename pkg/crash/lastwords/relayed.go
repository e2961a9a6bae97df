// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"bytes"
	"fmt"
	"path"
	"strings"
)

// The child of Varnish writes its panic to shared memory. The manager prints it after the end of
// the child, as "Child (PID) Panic at: TIME", the message, and "version = ".
const relayedBegin, relayedEnd = ") Panic at: ", "version = "

// IsRelayed reports whether the last words of an executable reach the log only after its dump.
func IsRelayed(executable string) bool { return path.Base(executable) == "varnishd" }

// Relayed returns the last words that a supervisor has printed for a process. ok is true if it has
// printed those of any process.
func Relayed(log []byte, pid int64) (texts []string, ok bool) {
	at := bytes.LastIndex(log, fmt.Appendf(nil, "Child (%d%s", pid, relayedBegin))
	if at < 0 {
		return nil, bytes.Contains(log, []byte(relayedBegin))
	}
	for _, l := range lastLines(log[at:min(len(log), at+Window)], Window) {
		if len(texts) == maxLines || strings.HasPrefix(l.text(), relayedEnd) {
			break
		}
		if l.stream != stdout && !l.empty() {
			texts = append(texts, l.text())
		}
	}
	return texts, true
}
