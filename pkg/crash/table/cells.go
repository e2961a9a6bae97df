// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package table

import (
	"cmp"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/apimachinery/pkg/util/validation"

	"example.io/coredump/pkg/util/bytesize"
	"example.io/coredump/pkg/util/safetext"
)

// maxCell is the maximum length of a cell in bytes. "kubectl get -o yaml" prints the whole value.
const maxCell = 1024

// None is the text for an unknown value.
const None = "<none>"

// Types of values with their own format.
type (
	name  string // of an object, printed in full length
	bytes int64
)

// optionalName returns the value for the name of another object, which can be empty.
func optionalName(s string) any {
	return name(safetext.Line(cmp.Or(s, None), validation.DNS1123SubdomainMaxLength))
}

// cell returns the text for a value. Ages refer to now.
func cell(value any, now time.Time) string {
	switch v := value.(type) {
	case name:
		return string(v)
	case string:
		return Text(v)
	case func(now time.Time) string:
		return Text(v(now))
	case bytes:
		return bytesize.Format(int64(v))
	case *metav1.Time:
		if v == nil {
			return None
		}
		return Age(v.Time, now)
	}
	return fmt.Sprint(value)
}

// Text returns an untrusted string as printable ASCII of limited length, so that it cannot send
// control characters to a terminal.
func Text(s string) string {
	if s == "" {
		return None
	}
	return safetext.Line(s, maxCell)
}

// Age returns the time since t. It is 0 if the clock of another machine is ahead.
func Age(t, now time.Time) string {
	if t.IsZero() {
		return None
	}
	return duration.HumanDuration(max(now.Sub(t), 0))
}
