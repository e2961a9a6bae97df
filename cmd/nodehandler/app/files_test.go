// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"testing"

	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
)

func TestOwnerOfAFileOptsOutOnlyByItsOwnSettings(t *testing.T) {
	owners := &fileOwners{settings: admission.New(admission.Config{Capture: false})} // the default does not count
	for label, want := range map[string]bool{"": false, admission.Enabled: false, admission.Disabled: true} {
		c := identity.Container{Namespace: "pay"}
		if label != "" {
			c.NamespaceLabels = map[string]string{admission.KeyCapture: label}
		}
		if got := (fileOwner{owners, c}).OptedOut(); got != want {
			t.Errorf("with the label %q, OptedOut() = %t, want %t", label, got, want)
		}
	}
}

func TestMinFreeOfOneByteRemovesNoFile(t *testing.T) {
	for value, want := range map[string]int64{"1": 0, "0%": 0, "2Gi": 2 << 30} {
		o, err := parse(t, "--store=file:///x", "--min-free="+value, t.TempDir())
		must(t, err)
		if got, err := o.minFreeForFiles(); got != want || err != nil {
			t.Errorf("with --min-free=%s, minFreeForFiles() = %d, %v, want %d", value, got, err, want)
		}
	}
}
