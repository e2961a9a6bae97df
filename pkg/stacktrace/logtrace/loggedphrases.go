// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"slices"
	"strings"
)

// These lists contain parts of lines in lower case. The heading of a trace is the text before it.
var (
	// survived matches the headings of errors that end only a request, a thread or an attempt.
	survived = []string{"warn", "debug", "retry", "ignor", "in thread", "never retrieved", "handling request",
		"exception on /", "in asgi application", "internal server error", "servlet.service()", "non-fatal",
		"non-critical"}
	// final matches the headings of errors that end the program.
	final = []string{"fatal", "critical", "run failed", "startup failed", "failed to start", "cannot start",
		"terminated unexpectedly", "exception in worker process"}
	// givesUp matches the lines after a trace that end the program without another reason.
	givesUp = []string{"worker exiting", "failed to boot", "startup failed. exiting", "no app loaded"}
	// aftermath matches the lines of supervisors and package managers, and those that SQLAlchemy
	// appends to a message.
	aftermath = []string{"worker (pid:", "worker with pid", "shutting down: master", "npm err", "npm notice",
		"command failed with exit code", "yarnpkg.com", "[sql: ", "[parameters: ", "(background on this error"}
	// shutdown matches the lines of an orderly end, unless they also match ownReason.
	shutdown  = []string{"shutdown", "shutting down", "closing", "stopping", "stopped", "exiting", "cleaning up"}
	ownReason = []string{"error", "fatal", "fail", "cannot", "missing", "lost", "signal", "sigterm"}
)

// supervisors are the errors that only say that another process has failed.
var supervisors = []string{"gunicorn.errors.HaltServer", "subprocess.CalledProcessError"}

func mentions(line string, parts []string) bool {
	line = strings.ToLower(line)
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(line, part) })
}
