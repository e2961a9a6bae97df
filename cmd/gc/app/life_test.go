// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// life is the story of namespaces in clusters that share a store. A tenant is NAME/UID. Each method
// that runs gc checks its exit code.
type life struct {
	*slips
	clusters map[string]*fake.Clientset
	// stored contains the objects of each tenant, as nodes have written them.
	stored map[string]map[string]string
}

const blue, green = "blue", "green"

func newLife(t *testing.T) *life {
	l := &life{slips: newSlips(t), clusters: map[string]*fake.Clientset{}, stored: map[string]map[string]string{}}
	return l.in(blue)
}

// in selects the cluster of the next steps.
func (l *life) in(cluster string) *life {
	l.slips.in(cluster)
	if cluster != unknown && l.clusters[cluster] == nil {
		l.clusters[cluster] = fake.NewClientset(&corev1.Namespace{Name: "kube-system", UID: types.UID(cluster)})
	}
	if cluster != unknown {
		l.client = l.clusters[cluster]
	}
	return l
}

// create creates the namespace of a tenant, in place of one with the same name.
func (l *life) create(tenant string) *life {
	name, uid, _ := strings.Cut(tenant, "/")
	l.now = l.now.Add(time.Minute)
	_ = l.client.CoreV1().Namespaces().Delete(l.t.Context(), name, metav1.DeleteOptions{})
	ns := &corev1.Namespace{Name: name, UID: types.UID(uid), CreationTimestamp: metav1.NewTime(l.now)}
	_, err := l.client.CoreV1().Namespaces().Create(l.t.Context(), ns, metav1.CreateOptions{})
	required.NoError(l.t, err)
	return l
}

func (l *life) delete(name string) *life {
	required.NoError(l.t, l.client.CoreV1().Namespaces().Delete(l.t.Context(), name, metav1.DeleteOptions{}))
	return l
}

// writes adds the objects that a function writes to those of a tenant.
func (l *life) writes(tenant string, write func(name, uid string, b storage.Bucket)) *life {
	l.now = l.now.Add(time.Minute)
	before := l.files()
	name, uid, _ := strings.Cut(tenant, "/")
	write(name, uid, dating{&l.objects, l.environment})
	if l.stored[tenant] == nil {
		l.stored[tenant] = map[string]string{}
	}
	for key, content := range l.files() {
		if _, existed := before[key]; !existed {
			l.stored[tenant][key] = content
		}
	}
	return l
}

// exit stores a crash with a log. All of them have the same group.
func (l *life) exit(tenant string) *life {
	return l.writes(tenant, func(name, uid string, b storage.Bucket) {
		k, c := storagetest.Exit(name, uid, "web-0", l.now)
		c.Spec.ClusterUID = l.cluster
		storagetest.PutExit(l.t, b, k, c, "password of "+tenant)
	})
}

// core stores a dump of a pod, without a crash record.
func (l *life) core(tenant, pod string, size int) *life {
	return l.writes(tenant, func(name, uid string, _ storage.Bucket) {
		age := now.Sub(l.now)
		record := l.dump(name+"/"+pod+"/app", age, size).Record()
		l.put(record, strings.Replace(l.files()[record], `"spec": {`, fmt.Sprintf(`"spec": {"namespaceUID": %q, `, uid), 1), age)
	})
}

func (l *life) program(tenant, buildID string, size int) *life {
	return l.writes(tenant, func(name, uid string, b storage.Bucket) {
		file, info := storage.Module{Namespace: name, NamespaceUID: uid, BuildID: buildID}.Keys()
		storagetest.Put(l.t, b, file, make([]byte, size))
		storagetest.Put(l.t, b, info, []byte("{}"))
	})
}

// crashed creates a namespace with two crashes: an exit with its log, and a dump with its program.
func (l *life) crashed(tenant string) *life {
	return l.create(tenant).exit(tenant).core(tenant, "db-0", 10).program(tenant, "00ff", 10)
}

// gc runs gc with the limits of the chart, and with the entries of a policy file.
func (l *life) gc(want int, entries string, flags ...string) *life {
	l.t.Helper()
	l.withFile("namespaces: {"+entries+"}", append([]string{"--gone-namespace-grace=7d"}, flags...)...)
	if code := l.codes[len(l.codes)-1:]; code != fmt.Sprint(want) {
		l.t.Errorf("gc %q with {%s} exits with %s, want %d\n%s%s", flags, entries, code, want, l.out, l.log)
	}
	return l
}

// days runs gc on each of the next days.
func (l *life) days(n, want int, entries string, flags ...string) *life {
	l.t.Helper()
	for range n {
		l.after(day).gc(want, entries, flags...)
	}
	return l
}

func (l *life) after(d time.Duration) *life {
	l.slips.after(d)
	return l
}

func (l *life) restore(want int, tenants string, flags ...string) *life {
	l.t.Helper()
	return l.gc(want, "", append(flags, "--restore-namespace="+tenants)...)
}

func (l *life) erase(want int, tenants string, flags ...string) *life {
	l.t.Helper()
	return l.gc(want, "", append(flags, "--remove-namespace="+tenants)...)
}

// kept checks that the store has all objects of the tenants, unchanged.
func (l *life) kept(tenants ...string) *life {
	l.t.Helper()
	files := l.files()
	for _, tenant := range tenants {
		if len(l.stored[tenant]) == 0 {
			l.t.Errorf("%s has stored nothing", tenant)
		}
		for key, want := range l.stored[tenant] {
			if got, exists := files[key]; !exists || got != want {
				l.t.Errorf("%s of %s is removed or changed, want it unchanged\n%s%s", key, tenant, l.out, l.log)
				break
			}
		}
	}
	return l
}

// removed checks that the store has no object of the tenants, and no history.
func (l *life) removed(tenants ...string) *life {
	l.t.Helper()
	for _, tenant := range tenants {
		for key := range l.files() {
			if _, stored := l.stored[tenant][key]; stored || strings.HasPrefix(key, history.Prefix+tenant+"/") {
				l.t.Errorf("%s of %s stays, want it removed\n%s%s", key, tenant, l.out, l.log)
			}
		}
	}
	return l
}

// unchanged checks that the steps do not change the store.
func (l *life) unchanged(steps func()) *life {
	l.t.Helper()
	before := l.files()
	steps()
	if after := l.files(); !maps.Equal(after, before) {
		l.t.Errorf("the store has %q, want it unchanged: %q", slices.Sorted(maps.Keys(after)), slices.Sorted(maps.Keys(before)))
	}
	return l
}

func (l *life) logs(texts ...string) *life {
	l.t.Helper()
	l.slips.logs(texts...)
	return l
}

// prints checks the output of the last run.
func (l *life) prints(text string) *life {
	l.t.Helper()
	l.contains(l.out, text)
	return l
}

var hiddenLine = regexp.MustCompile(` data="(\S*)" clusterUID="(\S*)" nameExists=(\w+) deleted=(\w+)`)

// hidden checks the data, clusterUID, nameExists and deleted of each such line in the last log.
func (l *life) hidden(want ...string) *life {
	l.t.Helper()
	var got []string
	for _, m := range hiddenLine.FindAllStringSubmatch(l.log, -1) {
		got = append(got, strings.Join(m[1:], " "))
	}
	if !slices.Equal(got, want) {
		l.t.Errorf("gc logs the hidden data %q, want %q\n%s", got, want, l.log)
	}
	return l
}

// counts checks the number of crashes in the groups of a tenant.
func (l *life) counts(tenant string, want int) *life {
	l.t.Helper()
	name, uid, _ := strings.Cut(tenant, "/")
	if got := l.counted(name, uid); got != want {
		l.t.Errorf("the groups of %s count %d crashes, want %d\n%s", tenant, got, want, l.out)
	}
	return l
}

// inherits checks the earlier UIDs that the API shows to a tenant.
func (l *life) inherits(tenant string, want storage.UIDs) *life {
	l.t.Helper()
	grants, err := storage.ReadGrants(l.t.Context(), &l.objects)
	required.NoError(l.t, err)
	name, uid, _ := strings.Cut(tenant, "/")
	if got := grants.Inherited(name, uid); got != want {
		l.t.Errorf("%s has inherited %q, want %q\n%s", tenant, got, want, l.out)
	}
	return l
}

// dies lets all requests fail after the given number of writes, as if gc was killed. It reports
// whether that has happened during the steps.
func (l *life) dies(writes int, steps func()) (killed bool) {
	l.fault = func(op storagetest.Op, key string) error {
		if op == storagetest.OpPut || op == storagetest.OpDelete {
			writes--
		}
		if killed = writes < 0; killed {
			return &storage.Error{Op: string(op), Key: key, Kind: storage.ErrUnavailable}
		}
		return nil
	}
	steps()
	l.fault = nil
	return killed
}

func runLives(t *testing.T, tests map[string]func(*life)) {
	for name, steps := range tests {
		t.Run(name, func(t *testing.T) { steps(newLife(t)) })
	}
}

func TestDataLeavesWithItsNamespace(t *testing.T) {
	runLives(t, map[string]func(*life){
		"after seven days": func(l *life) {
			l.crashed("shop/1").gc(0, "").hidden().delete("shop").gc(0, "").hidden("shop/1 blue false true").
				logs("earliestRemoval", "namespacesWithHiddenData=0").days(6, 0, "").kept("shop/1").days(2, 0, "").removed("shop/1")
		},
		"after maxAge if the name exists again": func(l *life) {
			l.crashed("shop/1").gc(0, "").crashed("shop/2").days(29, 0, "").kept("shop/1").
				hidden("shop/1 blue true true").logs("namespacesWithHiddenData=1").counts("shop/2", 2)
			l.days(4, 0, "").removed("shop/1").hidden()
		},
		"at a limit if the name exists again": func(l *life) {
			l.create("shop/1").core("shop/1", "db-0", 2*mebibyte).create("shop/2").gc(0, "shop: {maxBytes: 1Mi}").removed("shop/1")
		},
		"never if the name exists again without limits": func(l *life) {
			l.crashed("shop/1").create("shop/2").gc(0, "shop: {maxAge: 0}").after(300*day).gc(0, "shop: {maxAge: 0}").
				kept("shop/1").hidden("shop/1 blue true true").logs("!earliestRemoval")
		},
		"programs without dumps": func(l *life) {
			l.create("shop/1").exit("shop/1").program("shop/1", "00ff", 10).gc(0, "").delete("shop").days(10, 0, "").removed("shop/1")
		},
		"programs after a postponed removal": func(l *life) {
			l.create("b/1").store("b", 25, -5*day, 1)
			l.create("shop/1").exit("shop/1").program("shop/1", "00ff", mebibyte).gc(0, "").delete("shop").
				days(7, 0, "").days(3, 1, "").days(2, 0, "").removed("shop/1")
		},
		"the history of an abandoned cluster": func(l *life) {
			l.create("shop/1").exit("shop/1").gc(0, "").in(green).after(364*day).gc(0, "").counts("shop/1", 1).
				days(3, 0, "").removed("shop/1")
		},
		"not the history of a running cluster": func(l *life) {
			const short = "--max-crash-age=2h"
			l.create("shop/1").core("shop/1", "db-0", 1).gc(0, "", short).in(green).after(day).gc(0, "", short)
			if !slices.ContainsFunc(slices.Collect(maps.Keys(l.files())), func(key string) bool { return strings.HasPrefix(key, history.Prefix+"shop/1/") }) {
				l.t.Errorf("the history is removed, want it to stay\n%s", l.log)
			}
		},
	})
}

func TestHiddenDataIsLogged(t *testing.T) {
	runLives(t, map[string]func(*life){
		"an earlier tenant of the old cluster": func(l *life) {
			l.crashed("shop/1").crashed("shop/2").crashed("bank/3").gc(0, "").in(green).create("shop/4").gc(0, "").
				hidden("bank/3 blue false false", "shop/1 blue true true", "shop/2 blue true false").logs("namespacesWithHiddenData=1")
		},
		"without a grace period": func(l *life) {
			const off = "--gone-namespace-grace=0"
			l.crashed("shop/1").delete("shop").gc(0, "", off).hidden("shop/1 blue false true").days(9, 0, "", off).
				in(green).gc(0, "").hidden("shop/1 blue false true")
			l.in(blue).days(7, 0, "").kept("shop/1") // the grace period begins with its flag
		},
		"with a wrong clock": func(l *life) {
			l.crashed("shop/1").create("shop/2").storeTime = now.Add(365 * day)
			l.gc(1, "").hidden("shop/1 blue true true").kept("shop/1")
		},
		"only programs": func(l *life) { l.program("shop/1", "00ff", 1).gc(0, "").hidden("shop/1  false false") },
		"not what a hidden heir has inherited": func(l *life) {
			l.crashed("shop/1").create("shop/2").restore(0, "shop/1").gc(0, "").hidden().create("shop/3").gc(0, "").hidden("shop/2 blue true true")
		},
		"not without the cluster": func(l *life) {
			l.crashed("shop/1").in(unknown).gc(1, "").hidden().logs("!namespacesWithHiddenData")
		},
	})
}
