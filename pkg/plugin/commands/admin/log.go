// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/installed"
)

const (
	// usageAdvice follows the message in gc's log after an invalid command line.
	usageAdvice = "See gc --help.\n"
	// maxLogLine limits a line in bytes. By default, the kubelet rotates a log at this size.
	maxLogLine = 10 << 20
)

// logCopy prints gc's log, safe for a terminal. A stream can end early without an error, so finish
// reads the log again after gc's exit.
type logCopy struct {
	*cluster.Session
	streamed bool
	// printed contains the lines that stream has printed.
	printed strings.Builder
}

// stream prints the lines of a running container, except for the last one, which can be the
// message. Later calls do nothing. It ignores errors, because finish prints the rest.
func (l *logCopy) stream(ctx context.Context, pod string) {
	if l.streamed {
		return
	}
	l.streamed = true
	var last string
	_ = l.read(ctx, pod, true, func(line string) {
		if l.print(last) == nil {
			l.printed.WriteString(last)
		}
		last = line
	})
}

// finish prints the rest of the log after the container's exit, without the message at its end. It
// returns the message, or "" if it has printed that. After an error, a part of the log is missing.
func (l *logCopy) finish(ctx context.Context, pod, message string) (unprinted string, _ error) {
	var log strings.Builder
	if err := l.read(ctx, pod, false, func(line string) { log.WriteString(line) }); err != nil {
		return cli.Lines(message), cli.Errorf(cli.ExitIncomplete, "read the log of pod/%s: %w", pod, err)
	}
	rest := strings.TrimPrefix(log.String(), l.printed.String()) // all, if the kubelet has rotated the log
	switch line := message + "\n"; {
	case strings.HasSuffix("\n"+rest, "\n"+line):
		rest = strings.TrimSuffix(rest, line)
	case strings.HasSuffix(strings.TrimSuffix(log.String(), usageAdvice), line):
		message = ""
	}
	return cli.Lines(message), l.print(rest)
}

// read calls add for each line of the log. It requests timestamps, because only their absence marks
// an error that the kubelet sends after the status 200.
func (l *logCopy) read(ctx context.Context, pod string, follow bool, add func(line string)) error {
	o := &corev1.PodLogOptions{Container: installed.GCContainer, Follow: follow, Timestamps: true}
	body, err := l.Core.CoreV1().Pods(l.Namespace).GetLogs(pod, o).Stream(ctx)
	if err != nil {
		return err
	}
	defer body.Close()
	lines := bufio.NewScanner(body)
	lines.Buffer(nil, maxLogLine)
	for lines.Scan() {
		stamp, text, _ := strings.Cut(lines.Text(), " ")
		if _, err := time.Parse(time.RFC3339Nano, stamp); err != nil {
			return errors.New(lines.Text())
		}
		add(text + "\n")
	}
	return lines.Err()
}

func (l *logCopy) print(text string) error {
	_, err := io.WriteString(l.App.Out, cli.Lines(strings.ReplaceAll(text, "\t", "    ")))
	return err
}
