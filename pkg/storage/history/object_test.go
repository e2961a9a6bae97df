// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"errors"
	"testing"

	"example.io/coredump/pkg/storage"
)

func FuzzParseKey(f *testing.F) {
	f.Add(Key{"shop", "uid-1", 12}.String())
	f.Add("_gc/history/shop/uid-1/1.json")
	f.Add("_gc/history/shop/uid-1/+000000001.json")
	f.Fuzz(func(t *testing.T, s string) {
		if k, ok := ParseKey(s); ok && (k.String() != s || storage.CheckKey(s) != nil) {
			t.Errorf("%q became %+v", s, k)
		}
	})
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(`{"version": 1, "clusterUID": "c", "groups": [{"metadata": {"name": "web-1"}, "status": {"count": 1, "days": [{"date": "2026-12-01"}],
		"firstTime": null}, "crashes": ["20261201t000000z-0123456789", "x"], "hours": {"2026-12-01": 3}}], "others": [""]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		o, err := decode(data)
		if err != nil {
			if !errors.Is(err, storage.ErrCorrupt) {
				t.Errorf("got %v, want %v", err, storage.ErrCorrupt)
			}
			return
		}
		h := History{others: o.others()}
		for _, g := range o.Groups {
			h.groups.AddGroup(g)
		}
		limits := Limits{Now: now, MaxAge: day, Stored: func(string) bool { return false }}
		if _, err := (&object{Version: formatVersion, Groups: limits.apply(h.groups.Groups())}).encode(); err != nil {
			t.Error(err)
		}
	})
}
