// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import "testing"

func FuzzParseGrantKey(f *testing.F) {
	f.Add(Grant{Namespace: "shop", EarlierUID: "1", HeirUID: "2", ClusterUID: "3"}.key())
	f.Add("_gc/restored/shop/2/3/1 9.json")
	f.Add("_gc/restored/shop/2/3/.json")
	f.Add("shop/2/3/1")
	f.Fuzz(func(t *testing.T, key string) {
		g, ok := parseGrantKey(key)
		if !ok {
			return
		}
		inherited := Grants{g.Namespace: {g}}.Inherited(g.Namespace, g.HeirUID)
		if g.key() != key || !inherited.Contains(g.EarlierUID) || inherited.Contains("") {
			t.Errorf("parseGrantKey(%q) = %+v, which inherits %q; want exactly its earlier UID", key, g, inherited)
		}
	})
}
