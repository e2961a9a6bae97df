// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashlog

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"time"

	"example.io/coredump/pkg/crash/lastwords"
)

// maxLine is the length in bytes at which Read cuts a line.
const maxLine = 64 << 10

// ErrRemoved means that the node no longer has the log of a run.
var ErrRemoved = errors.New("the node has removed the log")

// Read returns the end of the output of pods/log with timestamps, in the format of Log.Text. It
// stops at the first line after until, unless that is zero. It keeps lastwords.Window bytes.
// It returns ErrRemoved if all lines are later.
func Read(r io.Reader, until time.Time) ([]byte, error) {
	var log []byte
	lines := bufio.NewReaderSize(r, maxLine)
	for continued := false; ; {
		line, long, err := lines.ReadLine()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		if !continued {
			stamp, _, _ := bytes.Cut(line, []byte(" "))
			written, err := time.Parse(time.RFC3339Nano, string(stamp))
			if err != nil && log == nil { // the kubelet sends its error after the status 200
				return nil, ErrRemoved
			}
			if !until.IsZero() && written.After(until) {
				if log == nil { // the status of the pod is late, and this is the log of the next run
					return nil, ErrRemoved
				}
				break
			}
			log = append(append(log, line...), '\n')
		}
		for len(log) > lastwords.Window {
			_, log, _ = bytes.Cut(log, []byte("\n"))
		}
		continued = long
	}
	return lastwords.FromAPI(log), nil
}
