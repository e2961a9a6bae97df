// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"errors"
	"reflect"
	"testing"
)

// corepipe and the node handler can have different versions.
func TestFieldNamesOfRecordsStay(t *testing.T) {
	for want, record := range map[string]record{
		`{"mode":"pipe","bootID":"b","hostPID":1,"hostTID":2,"pid":3,"tid":4,"startTime":5,"uid":6,"gid":7,"signal":8,"dumpable":9,` +
			`"crashTime":10,"comm":"c","exe":"e","cgroup":"g","verified":true,"coreLimit":11,"handler":"h"}`: &Meta{
			Mode: "pipe", BootID: "b", HostPID: 1, HostTID: 2, PID: 3, TID: 4, StartTime: 5, UID: 6, GID: 7, Signal: 8, Dumpable: 9,
			CrashTime: 10, Comm: "c", Exe: "e", Cgroup: "g", Verified: true, CoreLimit: 11, Handler: "h",
		},
		`{"size":1,"promisedSize":2,"truncated":"t","suppressed":"s","firstByteMicros":3,"holdMicros":4,"answered":true,"error":"e"}`: &Outcome{
			Size: 1, PromisedSize: 2, Truncated: "t", Suppressed: "s", FirstByteMicros: 3, HoldMicros: 4, Answered: true, Error: "e",
		},
	} {
		if got := string(encode(record)); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func FuzzRecordsOfTheSpool(f *testing.F) {
	f.Add(encode(meta()))
	f.Add(encode(&Outcome{Size: 5, PromisedSize: 7, Truncated: ReasonKilled}))
	f.Add([]byte(`{"mode":"pipe","hostPID":1e3}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, pair := range [][2]record{{&Meta{}, &Meta{}}, {&Outcome{}, &Outcome{}}} {
			r := pair[0]
			again := pair[1]
			if err := decode("file", b, r); errors.Is(err, ErrRecord) {
				continue
			} else if err != nil {
				t.Error(err)
			}
			if err := decode("file", encode(r), again); err != nil || !reflect.DeepEqual(again, r) {
				t.Errorf("%+v became %+v, %v", r, again, err)
			}
		}
	})
}
