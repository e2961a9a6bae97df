// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/pod/admission"
)

func TestDumpStaysWholeIfItsPodContradictsItsNamespace(t *testing.T) {
	for _, c := range []struct{ key, label, annotation, problem, refusal string }{
		{admission.KeyCapture, "disabled", "enabled", "annotated-pods", "opted-out"},
		{admission.KeyMaxSize, "8Ki", "1Gi", "the namespace has a lower limit", "too-large"},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t)
			n.namespace = map[string]string{c.key: c.label}
			n.annotate(c.key, c.annotation)
			n.write(t, "a.hprof", hprof)
			n.runFor(t, 11*time.Minute)
			n.expect(t, "")
			n.stop()
			if len(n.events) != 2 || !strings.Contains(n.events[0], c.problem) || n.events[1] != c.refusal {
				t.Errorf("%s: the reports are %q, want %q and %q", c.key, n.events, c.problem, c.refusal)
			}
			if left, err := os.ReadFile(filepath.Join(n.dir, "a.hprof")); err != nil || string(left) != hprof {
				t.Errorf("%s: the volume has %d bytes of the dump (%v), want all", c.key, len(left), err)
			}
		})
	}
}
