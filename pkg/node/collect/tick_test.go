// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestScansOfAllVolumesShareTheTicks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.write(t, "unrelated", "x") // its pause is not a multiple of the interval
		n.runFor(t, 10*time.Second+scanPause/2)
		w, _ := n.watched.Load("uid")
		if last := time.Unix(0, w.(*watch).idle.Load()).Sub(n.started); last != 10*time.Second {
			t.Errorf("the last scan began after %v, want the tick at 10s", last)
		}
	})
}

func TestTickChangesAPauseByAtMostHalfItsInterval(t *testing.T) {
	const ms = time.Millisecond
	for _, tc := range []struct{ elapsed, pause, want time.Duration }{
		{1 * ms, scanPause, 249 * ms}, {124 * ms, scanPause, 126 * ms}, {126 * ms, scanPause, 374 * ms},
		{1 * ms, 450 * ms, 499 * ms}, {200 * ms, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := &Collector{started: time.Now().Add(-tc.elapsed)}
			if got := c.untilTick(tc.pause); got != tc.want {
				t.Errorf("%v after a tick, untilTick(%v) = %v, want %v", tc.elapsed, tc.pause, got, tc.want)
			}
		})
	}
}
