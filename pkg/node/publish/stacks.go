// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"sync"

	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/storage/contextarchive"
)

// Files in the crash context with all stack traces.
const (
	jsonFile = spool.ContextDir + "/" + contextarchive.StacksFile
	textFile = spool.ContextDir + "/stacks.txt"
)

// maxObjects limits the memory for a report: a frame needs 200 bytes, but only three as JSON. It is
// more than corestack writes, also if names of functions contain braces.
const maxObjects = 1 << 17

// decodeStacks returns the report that corestack has written. Texts in the result are printable and
// have a limited length.
func decodeStacks(output []byte) (*stacktrace.Report, error) {
	if n := bytes.Count(output, []byte("{")); n > maxObjects {
		return nil, fmt.Errorf("trace stacks: invalid output: more than %d frames and modules", maxObjects)
	}
	report := &stacktrace.Report{}
	if err := json.Unmarshal(output, report); err != nil {
		return nil, fmt.Errorf("trace stacks: invalid output: %w", err)
	}
	report.MakePrintable()
	return report, nil
}

// SaveStacks adds the stack traces to the crash context of an entry, and the names of the threads
// to the report.
func SaveStacks(e *spool.Entry, r *stacktrace.Report) error {
	const maxNames = 1 << 20
	if names, err := e.ReadFile(spool.ThreadsFile, maxNames); err == nil { // only if the dump is kept
		r.Names = text.ParseThreadNames(names)
	}
	saved := *r
	saved.BuildIDs = nil // without the files, they have no meaning
	saved.WithoutID = nil
	b, err := json.Marshal(saved)
	if err != nil {
		return fmt.Errorf("save stack traces: %w", err)
	}
	return errors.Join(e.WriteFile(jsonFile, b), e.WriteFile(textFile, []byte(text.Report(r))))
}

// importing limits the memory: many processes can crash at the same time.
var importing sync.Mutex

// ImportStacks adds the stack traces that corepipe has found to the crash context of an entry, and
// returns them. It returns fs.ErrNotExist if corepipe has found none.
func ImportStacks(e *spool.Entry) (*stacktrace.Report, error) {
	importing.Lock()
	defer importing.Unlock()
	b, err := e.ReadFile(spool.TraceFile, corestack.MaxOutput)
	if err != nil {
		return nil, err
	}
	r, err := decodeStacks(b)
	if err != nil {
		return nil, err
	}
	return r, SaveStacks(e, r)
}

// LoadStacks returns the stack traces of an entry, or nil if it has none. It imports those that
// corepipe has found without the node handler.
func LoadStacks(e *spool.Entry) *stacktrace.Report {
	b, err := e.ReadFile(jsonFile, corestack.MaxOutput)
	if errors.Is(err, fs.ErrNotExist) {
		r, _ := ImportStacks(e)
		return r
	}
	r := &stacktrace.Report{}
	if err != nil || json.Unmarshal(b, r) != nil {
		return nil
	}
	return r
}
