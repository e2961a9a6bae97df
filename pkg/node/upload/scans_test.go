// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestScansBeginAfterIntervalOrOnRequest(t *testing.T) {
	for _, test := range []struct {
		pause, want time.Duration
		request     bool
	}{
		{pause: time.Second, want: time.Minute},
		{pause: time.Second, want: time.Second, request: true},
		{pause: time.Hour, want: time.Minute, request: true},
		{pause: 0, want: 0, request: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := NewScans(time.Minute)
			second := errors.New("the second scan")
			start := time.Now()
			err := s.Repeat(t.Context(), func() (time.Duration, error) {
				if s.Scanned() {
					return 0, second
				}
				if test.request {
					s.Rescan()
				}
				return test.pause, nil
			})
			if pause := time.Since(start); err != second || pause != test.want {
				t.Errorf("%+v: a pause of %v, %v", test, pause, err)
			}
		})
	}
}

func TestScansReportTheirProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		s := NewScans(time.Hour)
		err := s.Repeat(ctx, func() (time.Duration, error) {
			switch {
			case !s.Scanned(): // the first scan
				time.Sleep(scanTimeout)
				if err := s.Alive(); err != nil {
					t.Error(err)
				}
				time.Sleep(time.Second)
				if s.Alive() == nil {
					t.Error("a scan without progress is not reported")
				}
				s.Rescan()
				go func() { time.Sleep(time.Minute); cancel() }()
			case s.Alive() != nil:
				t.Error("the second scan is reported")
			}
			return 0, nil
		})
		if err != nil || s.Alive() != nil {
			t.Errorf("the scans ended with %v, and Alive = %v; want no errors", err, s.Alive())
		}
	})
}
