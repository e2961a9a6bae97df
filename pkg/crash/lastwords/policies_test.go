// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"slices"
	"strings"
	"testing"
)

// Each log says why the program ended, whether it then exits or aborts.
func TestExitAndAbortShowTheSameLine(t *testing.T) {
	for name, log := range map[string]string{
		"pino":          logOf(0, "stdout", `{"level":60,"pid":1,"msg":"ledger is out of balance"}`),
		"zap":           stderr(`{"level":"fatal","ts":1767323045.1,"caller":"db/open.go:31","msg":"open ledger","error":"disk is full"}`),
		"critical":      logOf(0, "stdout", "[2026-01-02 03:04:05.000] [db] [critical] ledger is out of balance"),
		"Serilog":       logOf(0, "stdout", "[03:04:05 FTL] ledger is out of balance"),
		"closing lines": stderr("ERROR cannot open /data/ledger: permission denied\nclosing all open files"),
		"one word":      stderr("ERROR cannot open /data/ledger: permission denied\nAborting"),
		"plain":         stderr("FATAL: ledger is out of balance"),
	} {
		exit, abort := OfExit([]byte(log), 1, crashed).Lines, Find([]byte(log), crashed).Lines
		if len(exit) == 0 || !slices.Contains(abort, exit[0]) {
			t.Errorf("%s: an exit shows %q, but an abort shows %q", name, exit, abort)
		}
	}
}

// A line of an orderly end must not separate a logged trace from the exit.
func TestClosingLineKeepsTheLoggedTrace(t *testing.T) {
	const trace = "ERROR sync failed\nTraceback (most recent call last):\n" +
		"  File \"/app/sync.py\", line 9, in run\n    load()\n" +
		"  File \"/app/sync.py\", line 4, in load\n    raise ValueError(text)\nValueError: cart 7\n"
	for _, last := range []string{
		"closing connections", "shutting down", "exiting",
		"connections closed", "server shut down", "exit", "terminating", "flushing metrics", "draining", "bye",
	} {
		log := []byte(stderr(trace + "INFO " + last))
		if Trace(log, crashed) == nil {
			t.Errorf("after %q, Trace returns nil, want the logged trace", last)
		}
	}
}

func TestControlSequencesAreRemoved(t *testing.T) {
	for _, sequence := range []string{"\x1b[0m", "\x1b(B\x1b[m", "\x1b[?25h"} {
		w := OfExit([]byte(stderr("ERROR connection refused"+sequence)), 1, crashed)
		if !slices.Equal(w.Lines, []string{"ERROR connection refused"}) {
			t.Errorf("with %q, the lines are %q, want only the text", sequence, w.Lines)
		}
	}
}

func TestClosingLineOfADumpHidesOnlyItself(t *testing.T) {
	for text, want := range map[string]string{
		"loaded 3 carts\nAborting because the ledger is off": "Aborting because the ledger is off",
		"loaded 3 carts\nAborting":                           "",
	} {
		if got := strings.Join(Find([]byte(stderr(text)), crashed).Lines, "|"); got != want {
			t.Errorf("the last words of %q are %q, want %q", text, got, want)
		}
	}
}
