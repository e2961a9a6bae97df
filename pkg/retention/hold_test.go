// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"strings"
	"testing"
)

func FuzzParseHoldKey(f *testing.F) {
	f.Add(hold{"shop", "1"}.key())
	f.Add("_gc/holds/shop/1/2.json")
	f.Add("_gc/holds/shop/.json")
	f.Add("shop/1")
	f.Fuzz(func(t *testing.T, key string) {
		h, ok := parseHoldKey(key)
		if ok && (h.key() != key || h.namespace == "" || h.cluster == "" || strings.Contains(h.namespace+h.cluster, "/")) {
			t.Errorf("parseHoldKey(%q) = %+v, want the one name and the one cluster of that key", key, h)
		}
	})
}
