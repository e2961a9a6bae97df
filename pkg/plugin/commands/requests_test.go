// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// narrow matches the selectors for which the server reads no records of other workloads.
var narrow = regexp.MustCompile(`(\.workload|\.workload.name|status\.group|owner\.name|podName|metadata\.name)%3D`)

func TestCommandsReadOnlyTheirWorkload(t *testing.T) {
	c := newAfterIncident(t)
	c.Pods["db-0"] = &corev1.Pod{
		Name: "db-0", OwnerReferences: []metav1.OwnerReference{{Kind: "StatefulSet", Name: "db", Controller: new(true)}}}
	// The numbers are the requests that resolve a name, and those that a command needs then.
	names := map[string]int{
		"deploy/quotes": 0, "quotes": 2, "rs/quotes-v2": 1, "group/" + c.group: 1, c.group: 2,
		"quotes-v2-0": 1, c.crash: 0, "sts/db": 0, "db": 2, "db-0": 0,
	}
	commands := map[string]int{"info": 9, "list": 2, "list --group": 3, "report -o folded": 3, "debug --debugger-image=gdb": 3}
	c.Denied["create pods"] = true
	for name, toResolve := range names {
		for command, toRead := range commands {
			args := append(strings.Fields(command), name)
			c.EmptyPages = true
			code := c.Run(args...)
			output := c.Out.String()
			c.EmptyPages = false
			c.Requests = nil
			if c.Expect(code, nil, args...); output != c.Out.String() {
				t.Errorf("%v prints after empty pages:\n%s\nwant\n%s", args, output, &c.Out)
			}
			c.expectNarrowRequests(toResolve+toRead, args)
		}
	}
}

// expectNarrowRequests checks the requests of the last command to the coredump API.
func (c afterIncident) expectNarrowRequests(most int, args []string) {
	c.Helper()
	var requests []string
	for _, r := range c.Requests {
		if !strings.Contains(r, "/coredump.example.io/") {
			continue
		}
		requests = append(requests, r)
		if strings.Contains(r, "limit=") && !narrow.MatchString(r) {
			c.Errorf("%v sends %s, want a selector that excludes other workloads", args, r)
		}
	}
	if len(requests) > most {
		c.Errorf("%v sends %q, want at most %d requests", args, requests, most)
	}
}
