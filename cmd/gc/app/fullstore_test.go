// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"strings"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// The store of these tests has space for ten cores. Four of them fit into the share of the deleted
// namespaces: three into a third of the limit, and the largest one.
const (
	fullStore = "--max-bytes=1Mi"
	coreSize  = 100_000
)

// cores stores n cores of a tenant, each of another workload.
func (l *life) cores(tenant string, n int) *life {
	for range n {
		l.added++
		l.core(tenant, fmt.Sprintf("app%c-0", 'a'+l.added), coreSize)
	}
	return l
}

// newTenant creates a namespace with n cores.
func (l *life) newTenant(tenant string, n int) *life { return l.create(tenant).cores(tenant, n) }

// production creates prod/p with n cores, which are then the oldest ones by over a week.
func (l *life) production(n int) *life { return l.newTenant("prod/p", n).after(9 * day) }

// has checks the number of a tenant's cores that are left.
func (l *life) has(tenant string, want int) *life {
	l.t.Helper()
	files := l.files()
	got := 0
	for key := range l.stored[tenant] {
		if _, exists := files[key]; exists && strings.HasSuffix(key, ".core.zst") {
			got++
		}
	}
	if got != want {
		l.t.Errorf("%s has %d cores, want %d\n%s%s", tenant, got, want, l.out, l.log)
	}
	return l
}

// prune runs gc with the limit fullStore.
func (l *life) prune(want int, entries string, flags ...string) *life {
	l.t.Helper()
	return l.gc(want, entries, append(flags, fullStore)...)
}

func TestDeletedNamespacesLoseTheirDumpsFirstInAFullStore(t *testing.T) {
	runLives(t, map[string]func(*life){
		"previews that were deleted two days ago": func(l *life) {
			l.production(4).newTenant("pr-1/1", 3).newTenant("pr-2/2", 3).delete("pr-1").delete("pr-2").prune(0, "").
				after(2*day).cores("prod/p", 1).prune(0, "").kept("prod/p", "pr-2/2").has("pr-1/1", 2).logs("max-bytes")
		},
		"previews of today": func(l *life) {
			l.production(5).newTenant("pr-1/1", 6).delete("pr-1").prune(0, "").kept("prod/p").has("pr-1/1", 5)
		},
		"reused names": func(l *life) {
			l.production(5).newTenant("ci/1", 3).newTenant("ci/2", 3).create("ci/3").prune(0, "").kept("prod/p", "ci/2").has("ci/1", 2)
		},
		"the gc of another cluster comes first": func(l *life) {
			l.production(4).newTenant("pr-1/1", 6).delete("pr-1").prune(0, "").
				after(2*day).in(green).newTenant("web/w", 1).prune(0, "").kept("prod/p", "web/w").has("pr-1/1", 5)
		},
		"all clusters share one third": func(l *life) {
			l.production(4).newTenant("pr-1/1", 3).delete("pr-1").prune(0, "").
				in(green).newTenant("pr-2/2", 4).delete("pr-2").prune(0, "").kept("prod/p", "pr-2/2").has("pr-1/1", 2)
		},
		"gc cannot save its state": func(l *life) {
			l.production(5).newTenant("pr-1/1", 6).delete("pr-1").failing(fails(storage.ErrFull, storagetest.OpPut))
			l.prune(1, "").kept("prod/p").has("pr-1/1", 5)
		},
		"a namespace is deleted by mistake, after previews": func(l *life) {
			l.production(3).newTenant("pr-1/1", 7).delete("pr-1").prune(0, "").
				after(2*day).cores("prod/p", 1).delete("prod").prune(0, "").kept("prod/p").has("pr-1/1", 6)
		},
		"then the third stays, and the oldest dumps go": func(l *life) {
			l.production(7).newTenant("pr-1/1", 5).delete("pr-1").prune(0, "").has("pr-1/1", 4).has("prod/p", 6)
		},
		"the third refers to what a hold leaves": func(l *life) {
			l.production(3).newTenant("legal/l", 5).newTenant("pr-1/1", 3).delete("pr-1").prune(0, "legal: {hold: true}").
				kept("prod/p", "legal/l").has("pr-1/1", 2)
		},
		"programs count": func(l *life) {
			l.production(6).newTenant("pr-1/1", 4).program("pr-1/1", "00ff", coreSize).delete("pr-1").prune(0, "").kept("prod/p").has("pr-1/1", 3)
		},
	})
}

func TestOtherDataKeepsItsOrderInAFullStore(t *testing.T) {
	// Each story ends with a run in which the oldest core must go, and shop/1 keeps all.
	const ageless = "shop: {maxAge: 0}"
	stories := map[string]func(*life){
		"a namespace within the third waits for its restore": func(l *life) {
			l.cores("prod/p", 2).newTenant("shop/1", 4).create("shop/2").prune(0, "")
		},
		"a deleted namespace has one large core": func(l *life) {
			l.create("shop/1").core("shop/1", "db-0", 6*coreSize).delete("shop").prune(0, "")
		},
		"no grace period": func(l *life) {
			l.newTenant("shop/1", 6).delete("shop").prune(0, "", "--gone-namespace-grace=0")
		},
		"the name exists again, without an age": func(l *life) { l.newTenant("shop/1", 6).create("shop/2").prune(0, ageless) },
		"a new cluster in the prefix":           func(l *life) { l.newTenant("shop/1", 6).in(green).prune(0, "") },
		"restored data": func(l *life) {
			l.newTenant("shop/1", 6).create("shop/2").restore(0, "shop/1").prune(0, "")
		},
		"the namespaces are unknown": func(l *life) { l.newTenant("shop/1", 6).delete("shop").in(unknown).prune(1, "") },
		"another cluster has restored it since its last run": func(l *life) {
			l.newTenant("shop/1", 5).create("shop/2").prune(0, "").restore(0, "shop/1").in(green).newTenant("web/w", 1).prune(0, "")
		},
		"the name exists again in another cluster, without an age": func(l *life) {
			l.newTenant("shop/1", 5).create("shop/2").prune(0, ageless).in(green).newTenant("web/w", 1).prune(0, ageless)
		},
		"the cluster that saw the deletion has stopped": func(l *life) {
			l.newTenant("shop/1", 5).delete("shop").prune(0, "").after(4*day).in(green).newTenant("web/w", 1).prune(0, "")
		},
	}
	for name, story := range stories {
		stories[name] = func(l *life) {
			story(l.production(5))
			l.kept("shop/1").has("prod/p", len(l.stored["prod/p"])/2-1) // a dump has two objects
		}
	}
	runLives(t, stories)
}

func TestOwnLimitOfANamespaceIgnoresDeletions(t *testing.T) {
	l := newLife(t)
	l.newTenant("ci/1", 2).newTenant("ci/2", 6).create("ci/3").restore(0, "ci/1").cores("ci/3", 3).
		gc(0, "ci: {maxBytes: 1Mi}").has("ci/1", 1).kept("ci/2", "ci/3")
}
