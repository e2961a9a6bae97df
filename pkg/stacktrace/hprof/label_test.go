// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hprof

import (
	"strings"
	"testing"
)

// owner adds an object of a new class with one field.
func (h *heap) owner(class, field string, value ID) ID {
	return h.Object(h.Class(class, 0, field), value)
}

// beans adds a list to which four fields lead.
func (h *heap) beans(beans ...ID) {
	factory := h.owner("web/Factory", "beans", h.listOf(beans...))
	h.Static("web/Server", "HOST", h.owner("web/Host", "context", h.owner("web/Context", "factory", factory)))
}

// wrapped adds n results of data, each within objects of the classes, the innermost one first.
func (h *heap) wrapped(n int, classes ...string) (all []ID) {
	for range n {
		all = append(all, h.data())
	}
	for _, name := range classes {
		class := h.Class(name, 0, "content")
		for i := range all {
			all[i] = h.Object(class, all[i])
		}
	}
	return all
}

// expect checks the summary of a search.
func (h *heap) expect(t *testing.T, want string) {
	t.Helper()
	if r, err := search(t.Context(), h.File()); err != nil || summary(r) != want {
		t.Errorf("Search() = %+v, %v; want the holders %q", r, err, want)
	}
}

func TestLabels(t *testing.T) {
	for name, tc := range map[string]struct {
		build func(h *heap)
		want  string
	}{
		"four fields before a bean": {func(h *heap) {
			h.beans(h.owner("shop/Audit", "log", h.owner("lib/Log", "entries", h.full(300))))
		}, "100% Audit.log.entries (ArrayList)"},
		"three fields before a bean": {func(h *heap) {
			cache := h.owner("lib/Cache", "store", h.full(300))
			tenant := h.owner("shop/Tenant", "caches", h.listOf(cache))
			h.Static("shop/Shop", "APP", h.owner("shop/App", "tenants", h.listOf(tenant)))
		}, "100% Shop.APP.tenants[] > Tenant.caches[] > Cache.store (ArrayList)"},
		"classes of the JDK before and after a bean": {func(h *heap) {
			pools := h.listOf(h.owner("java/util/Timer", "queue", h.full(300)))
			h.beans(h.owner("java/util/Optional", "value", h.owner("shop/Mail", "timers", pools)))
		}, "100% Mail.timers[].queue (ArrayList)"},
		"the same field of one class": {func(h *heap) {
			audit := h.Class("shop/Audit", 0, "entries")
			h.beans(h.Object(audit, h.full(300)), h.Object(audit, h.full(200)))
		}, "100% Audit.entries (ArrayList)"},
		"the same field of different classes": {func(h *heap) {
			h.beans(h.owner("shop/Audit", "entries", h.full(250)), h.owner("shop/Menu", "entries", h.full(150)),
				h.owner("lib/Audit", "entries", h.full(100)))
		}, "50% Audit.entries (ArrayList), 30% Menu.entries (ArrayList), 20% Audit.entries (ArrayList)"},
		"elements of different classes": {func(h *heap) {
			stack := h.Object(h.Class("java/util/Stack", h.list), h.Array(h.array, h.wrapped(200)...))
			h.Static("shop/Shop", "ALL", h.listOf(h.full(300), stack))
		}, "60% Shop.ALL[] (ArrayList), 40% Shop.ALL[] (Stack)"},
		"a static field in many class loaders": {func(h *heap) {
			for range 20 {
				h.Static("shop/Plugin", "CACHE", h.full(20))
			}
		}, "100% Plugin.CACHE of several class loaders (ArrayList)"},
		"a bean in two class loaders": {func(h *heap) {
			h.beans(h.owner("shop/Audit", "entries", h.full(300)), h.owner("shop/Audit", "entries", h.full(200)))
		}, "100% Audit.entries of several class loaders (ArrayList)"},
		"content within different wrappers": {func(h *heap) {
			tasks := append(h.wrapped(150, "shop/Order", "lib/Call", "lib/Task"), h.wrapped(150, "shop/Order", "lib/Run", "lib/Task")...)
			h.Static("lib/Pool", "QUEUE", h.listOf(tasks...))
		}, "100% Pool.QUEUE (ArrayList of Order)"},
		"mixed content, with a class within itself": {func(h *heap) {
			h.Static("lib/Pool", "QUEUE", h.listOf(append(h.wrapped(150, "shop/Order", "shop/Order"), h.wrapped(150, "shop/Mail")...)...))
		}, "100% Pool.QUEUE (ArrayList)"},
		"mixed content of a sum": {func(h *heap) {
			cache := h.Class("lib/Cache", 0, "store")
			h.beans(h.Object(cache, h.listOf(h.wrapped(160, "shop/Order")...)), h.Object(cache, h.listOf(h.wrapped(140, "shop/Mail")...)))
		}, "100% Cache.store (ArrayList)"},
		"a lambda with content of the JDK": {func(h *heap) {
			h.Static("lib/Pool", "QUEUE", h.listOf(h.wrapped(300, "java/lang/String", "shop/Mail$$Lambda$17+0x0800c03000")...))
		}, "100% Pool.QUEUE (ArrayList of Mail$$Lambda)"},
		"content with a long name that is not printable": {func(h *heap) {
			h.Static("lib/Pool", "QUEUE", h.listOf(h.wrapped(300, strings.Repeat("\n", maxName))...))
		}, "100% Pool.QUEUE (ArrayList of " + word(strings.Repeat("\n", maxName)) + ")"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHeap()
			tc.build(h)
			h.expect(t, tc.want)
		})
	}
}
