// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"reflect"
)

// adoptNamespace sets the namespace of a pod that has none, or an earlier one of that name. It does
// nothing if the namespace did not exist when the pod was created.
func (c *podCache) adoptNamespace(uid string, ns namespace) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.pods[uid]; p != nil && ns.at(p.Created).UID != "" && !p.isIn(ns) {
		c.putNamespace(*p, ns)
	}
}

// updateNamespace passes the newest labels of a namespace to all its pods.
func (c *podCache) updateNamespace(ns namespace) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.pods {
		if p.isIn(ns) {
			c.putNamespace(*p, ns)
		}
	}
}

func (c *podCache) putNamespace(p pod, ns namespace) {
	c.changed = c.changed || !reflect.DeepEqual(p.NS, &ns)
	p.NS = &ns
	c.pods[p.UID] = &p
}

func (p *pod) isIn(ns namespace) bool { return p.NS != nil && p.NS.UID == ns.UID }
