// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/pkg/util/budget"
	"example.io/coredump/test/required"
)

// flood stores keys of crashes in a namespace, as many as a watch can follow times a factor.
func (s *simulation) flood(namespace string, factor float64) (keys []string) {
	for i := range int(factor * float64(journal.MaxRecords(s.memory))) {
		k := manyKey(i)
		k.Namespace = namespace
		k.Owner = namespace + "-1"
		keys = append(keys, s.damage(k.Record()))
	}
	return keys
}

func (s *simulation) damage(key string) string {
	_, err := s.bucket.Put(s.t.Context(), key, strings.NewReader("{"), storage.PutOptions{})
	required.NoError(s.t, err)
	return key
}

func (s *simulation) expectFreeMemory() {
	s.t.Helper()
	time.Sleep(11 * time.Minute) // idle pollers and keys expire
	if _, reserved, _ := s.memory.Usage(); reserved != 0 {
		s.t.Errorf("%d bytes are reserved without watches, want 0", reserved)
	}
}

func TestWatchThatOutgrowsTheBudgetEndsAndIsRefused(t *testing.T) {
	t.Parallel()
	for name, factors := range map[string]map[string]float64{
		"one namespace": {"shop": 1.1},
		"poller":        {"shop": 0.6, "bank": 0.6},
		"index":         {"shop": 0.7, "bank": 0.7, "mail": 0.7},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *simulation) {
				s.memory = budget.New(6 << 20)
				crashes := s.replica()["podcrashes"]
				w := s.watchFrom(crashes, "")
				for namespace, factor := range factors {
					s.flood(namespace, factor)
				}
				w.expects(in(2*time.Minute), "retention.maxRecordsPerGroup")
				s.expectFreeMemory()
				s.bucket.lists.Store(0)
				_, err := crashes.(rest.Watcher).Watch(t.Context(), &metainternalversion.ListOptions{})
				if lists := s.bucket.lists.Load(); !apierrors.IsRequestEntityTooLargeError(err) || lists > 0 {
					t.Errorf("the next watch got %v after %d lists, want 413 without a list", err, lists)
				}
			})
		})
	}
}

// hangingShop is a bucket in which the records of the namespace shop can be unreadable.
type hangingShop struct {
	storage.Bucket
	hangs atomic.Bool
}

func (b *hangingShop) Open(ctx context.Context, key, etag string, offset, length int64) (io.ReadCloser, error) {
	for b.hangs.Load() && strings.Contains(key, "/shop/") && ctx.Err() == nil {
		time.Sleep(time.Second)
	}
	return b.Bucket.Open(ctx, key, etag, offset, length)
}

type watchWarnings struct{ text string }

func (w *watchWarnings) AddWarning(_, text string) { w.text += text }

func TestWatchOfAllGroupsSkipsANamespace(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"large", "damaged", "slow"} {
		t.Run(fault, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *simulation) {
				s.memory = budget.New(6 << 20)
				store := &hangingShop{Bucket: s.bucket.Bucket}
				s.bucket.Bucket = store
				node := s.node()
				node.record("shop", "web-0", 99, pending)
				groups := s.replica()["crashgroups"]
				first := s.watchFrom(groups, "")
				first.expects(in(promised), "ADDED pod/web-0 1")
				var keys []string
				switch fault {
				case "large":
					keys = s.flood("shop", 1.1)
				case "damaged":
					keys = []string{s.damage("_gc/history/shop/shop-1/0000000001.json")}
				default:
					store.hangs.Store(true)
				}
				time.Sleep(2 * time.Minute)
				for i := range 5 {
					node.record("shop", "web-0", i, pending)
					node.record("bank", "db-0", i, pending)
					first.expects(in(promised), "pod/db-0") // and no deletion
					time.Sleep(time.Minute)
				}

				complete := &metainternalversion.ListOptions{SendInitialEvents: new(true), AllowWatchBookmarks: true}
				if _, err := groups.(rest.Watcher).Watch(t.Context(), complete); err == nil {
					t.Error("a watch begins that marks its initial state as complete, want an error")
				}
				var warnings watchWarnings
				w, err := groups.(rest.Watcher).Watch(warning.WithWarningRecorder(t.Context(), &warnings), &metainternalversion.ListOptions{})
				required.NoError(t, err)
				if !strings.HasPrefix(warnings.text, "skipped namespace shop: ") {
					t.Errorf("got the warning %q, want one that names shop", warnings.text)
				}
				second := simulatedWatch{w, t}
				second.expects(in(promised), "ADDED pod/db-0 5")

				store.hangs.Store(false)
				_, err = s.bucket.Delete(t.Context(), keys...)
				required.NoError(t, err)
				second.expects(in(time.Hour), "a skipped namespace can be read again")
				third := s.watchFrom(groups, "")
				third.expects(in(promised), "ADDED pod/db-0 5")
				third.expects(in(promised), "ADDED pod/web-0 6")
				third.Stop()
				s.expectFreeMemory()
			})
		})
	}
}

func TestInitialGroupsNeedNoRequestsForEachNamespace(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, s *simulation) {
		s.fill(1)
		s.bucket.lists.Store(0)
		w := s.watchFrom(s.replica()["crashgroups"], "")
		for range 20 {
			w.expects(in(promised), "ADDED pod/web-0")
		}
		if lists := s.bucket.lists.Load(); lists > 10 {
			t.Errorf("%d lists for 20 namespaces, want at most 10", lists)
		}
	})
}

func TestWatchSurvivesTheRemovalOfThousandsOfRecords(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, s *simulation) {
		for i := range 2500 {
			s.record("shop", "web-0", i, pending)
		}
		w := s.listAndWatch(s.replica()["podcrashes"])
		var keys []string
		for obj := range s.bucket.List(t.Context(), storage.CrashesPrefix, "") {
			keys = append(keys, obj.Key)
		}
		_, err := s.bucket.Delete(t.Context(), keys...)
		required.NoError(t, err)
		for range 2500 {
			w.expects(in(5*time.Minute), "DELETED web-0")
		}
	})
}
