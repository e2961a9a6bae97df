// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import "bytes"

// parseCRILog returns the lines of a log in the format of the CRI:
//
//	2016-10-06T00:17:09.669794202Z stdout P the first part of a long line
//	2016-10-06T00:17:09.669794203Z stdout F , and its end
//
// It joins the parts of a line of the same stream, with the time of the first part. It does not
// change lines in other formats. See the KEP "CRI: log management" and the function parseCRILog in
// k8s.io/cri-client/pkg/logs.
func parseCRILog(text []byte) [][]byte {
	var lines [][]byte
	var partial [2]int // index+1 of the incomplete line of stdout and stderr
	for raw := range bytes.SplitSeq(text, []byte("\n")) {
		if len(raw) == 0 {
			continue
		}
		head, content, stream, more, ok := splitLine(raw)
		if !ok {
			lines = append(lines, bytes.Clone(raw))
			continue
		}
		if i := partial[stream] - 1; i >= 0 {
			lines[i] = append(lines[i], content...)
		} else {
			lines = append(lines, append(append(bytes.Clone(head), ' '), content...))
			partial[stream] = len(lines)
		}
		if !more {
			partial[stream] = 0
		}
	}
	return lines
}

// splitLine is like splitCRILine, but also accepts a line of Docker.
func splitLine(raw []byte) (head, content []byte, stream int, more, ok bool) {
	if bytes.HasPrefix(raw, []byte(`{"log":`)) {
		return splitDockerLine(raw)
	}
	return splitCRILine(raw)
}

// splitCRILine splits a line into its head (time and stream) and its content. more is true if the
// next line of the stream continues the content.
func splitCRILine(raw []byte) (head, content []byte, stream int, more, ok bool) {
	time, rest, ok1 := bytes.Cut(raw, []byte(" "))
	name, rest, ok2 := bytes.Cut(rest, []byte(" "))
	tags, content, _ := bytes.Cut(rest, []byte(" "))
	if !ok1 || !ok2 || len(time) < len("2006-01-02T15:04:05Z") || len(time) > 64 || time[4] != '-' || time[10] != 'T' {
		return nil, nil, 0, false, false
	}
	switch string(name) {
	case "stdout":
	case "stderr":
		stream = 1
	default:
		return nil, nil, 0, false, false
	}
	tag, _, _ := bytes.Cut(tags, []byte(":"))
	switch string(tag) {
	case "P":
		more = true
	case "F":
	default:
		return nil, nil, 0, false, false
	}
	return raw[:len(time)+1+len(name)], content, stream, more, true
}
