// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// Otherwise, each list of all namespaces counts all crashes again.
func TestGroupsOf200NamespacesFitIntoTheCache(t *testing.T) {
	var groups []*v1alpha1.CrashGroup
	for i := range 100 {
		g := &v1alpha1.CrashGroup{}
		g.Name = fmt.Sprint("checkout-", i)
		g.Status.Text = strings.Repeat("parse_header ", 400)
		groups = append(groups, g)
	}
	c, err := newComputed("", "", part{}, groups, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if c.size() > cacheSize/200 {
		t.Errorf("100 groups need %d bytes in the cache, want at most %d", c.size(), cacheSize/200)
	}
}
