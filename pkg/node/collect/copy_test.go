// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

import (
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// duringLastCopy calls change during the next copy, which is slow, and then removes the volume.
func (n *node) duringLastCopy(t *testing.T, change func()) {
	n.Pods = beforeCopy{n, sync.OnceFunc(func() {
		change()
		<-time.After(podInterval)
	})}
	n.Collected = func() { must(t, os.RemoveAll(n.dir)) }
	n.runFor(t, time.Minute)
	must(t, os.Mkdir(n.dir, 0o700))
}

func TestFileIsOpenedWhileAHeapDumpIsCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newJob(t, "10", 0)
		n.write(t, "a.hprof", hprof)
		n.duringLastCopy(t, func() { n.write(t, "b.log", report) })
		n.expectNames(t, "a.hprof b.log", "")
	})
}

func TestRefusedFileIsOpenedIfItsRunFailsDuringACopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newJob(t, "10", 10)
		n.Pods = beforeCopy{n, func() {
			if _, err := os.Stat(n.dir + "/a.hprof"); err == nil {
				n.failRun(t)
				<-time.After(podInterval)
			}
		}}
		n.Collected = func() { must(t, os.RemoveAll(n.dir)) }
		n.play(t, "run 1.log 2.log settle a.hprof settle")
		must(t, os.Mkdir(n.dir, 0o700))
		n.expectNames(t, "1.log 2.log a.hprof", "")
	})
}

func TestScanDuringACopyClosesNoFinishedDump(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		for _, name := range []string{"a", "b", "c", "d"} {
			n.write(t, name, hprof[:999])
		}
		n.duringLastCopy(t, func() { n.write(t, "e", hprof) })
		n.expectNames(t, "a b c d", "")
	})
}
