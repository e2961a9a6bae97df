// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"reflect"
	"strings"
	"testing"
)

// The lines of a container with tty: true end with a carriage return.
func TestTerminalDoesNotChangeTheTrace(t *testing.T) {
	for name, log := range logs {
		got := find(strings.ReplaceAll(log+"\n", "\n", "\r\n"))
		if want := find(log); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: found %+v with carriage returns, want %+v as without them", name, got, want)
		}
	}
}
