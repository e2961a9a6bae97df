// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"reflect"
	"testing"
	"time"

	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

func TestOnlyStatesOfClustersAreRecognized(t *testing.T) {
	for key, want := range map[string]string{"_gc/east.json": "east", "_gc/no-cluster.json": ""} {
		if uid, ok := parseStateKey(key); !ok || uid != want {
			t.Errorf("parseStateKey(%q) = %q, %t, want %q", key, uid, ok, want)
		}
	}
	for _, key := range []string{"east.json", "_gc/east", "_gc/.json", "_gc/history/east.json", "_gc/limits-0123.json"} {
		if uid, ok := parseStateKey(key); ok {
			t.Errorf("parseStateKey(%q) = %q, want no state", key, uid)
		}
	}
}

// No state of another cluster lowers a limit.
func FuzzStateOfAnotherCluster(f *testing.F) {
	f.Add([]byte(`{"appliedAges": {"lastRun": "9999-01-01T00:00:00Z", "default": {"maxAge": -1}, "namespaces": {"*": {}, "b": {}}}}`))
	f.Add([]byte(`{"appliedAges": {"lastRun": "9999-01-01T00:00:00Z"}, "loweredLimits": {"a": {"maxBytes": 1, "since": "9999-01-01T00:00:00Z"}}}`))
	limits := Limits{MaxAge: time.Hour, KeepLast: 1, MaxPerContainer: 2, MaxBytes: 3, MinRetention: time.Hour}
	configured := Policy{Limits: limits, Namespaces: map[string]Limits{"a": limits}, MaxTotalBytes: 4}
	f.Fuzz(func(t *testing.T, data []byte) {
		b := &storagetest.Memory{}
		storagetest.Put(t, b, StateKey("west"), data)
		inv, err := Scan(t.Context(), b)
		required.NoError(t, err)
		inv.Dumps = []*Dump{{Namespace: "a"}}
		state, err := LoadState(t.Context(), b, "east")
		required.NoError(t, err)
		d, err := state.Decide(t.Context(), configured, inv, nil, Mode{}, time.Now())
		required.NoError(t, err)
		if want := d.Policy.atLeast(configured); !reflect.DeepEqual(d.Policy, want) {
			t.Errorf("the limits are %+v, want %+v", d.Policy, want)
		}
	})
}
