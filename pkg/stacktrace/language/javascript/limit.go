// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package javascript

import (
	"regexp"
	"strconv"
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// ReadHeap returns the heap limit of Node.js if an option sets it. The default is unknown, because
// the symbols for debuggers do not describe it.
func ReadHeap(p *stacktrace.Process) *stacktrace.Heap {
	return &stacktrace.Heap{Language: stacktrace.JavaScript, Limit: heapLimit(p.StartStrings())}
}

// heapLimit returns --max-old-space-size in bytes, or 0 if it is not certain. The last value
// applies, and arguments override NODE_OPTIONS; see https://nodejs.org/api/cli.html.
func heapLimit(started []string) int64 {
	// Only the plain option has a submatch. The others, such as a percentage, can override it.
	limit := regexp.MustCompile(`^--max[-_](?:old[-_]space[-_]size=(\d{1,7})$|old[-_]space[-_]size|heap[-_]size)`)
	var environment, arguments []string
	options := true
	for _, s := range started[min(len(started), 1):] {
		options = options && strings.HasPrefix(s, "-") && s != "--"
		switch value, found := strings.CutPrefix(s, "NODE_OPTIONS="); {
		case found:
			environment = strings.Fields(value)
		case options:
			arguments = append(arguments, s)
		case limit.MatchString(s): // it has no effect after the script, but after the value of an option
			return 0
		}
	}
	var mib int64
	for _, s := range append(environment, arguments...) {
		if match := limit.FindStringSubmatch(s); match != nil {
			if mib, _ = strconv.ParseInt(match[1], 10, 64); mib == 0 {
				return 0
			}
		}
	}
	return mib << 20
}
