// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

// LogLine is the line of each log that says why its container ended.
const LogLine = "FATAL cannot load the prices"

// recentLog limits the age of the newest log of a loop: an hour, and the delay of its record.
const recentLog = 90 * time.Minute

// storedLog returns a log of the largest size. Half of its text is random.
var storedLog = sync.OnceValue(func() []byte {
	const head = "2026-03-14T15:09:26.535897932Z stdout "
	random := rand.NewPCG(0, 0)
	var text []byte
	for len(text) < v1alpha1.MaxLogBytes-200 {
		text = fmt.Appendf(text, "%sGET /%x/%x/%x\n", head, random.Uint64(), random.Uint64(), random.Uint64())
	}
	data, err := storage.EncodeLog(&v1alpha1.PodCrashLog{Text: string(text) + head + LogLine + "\n", Lines: []string{LogLine}})
	if err != nil {
		panic(err)
	}
	return data
})

// newLogs returns the directory with the logs of a namespace that has no records yet.
func (l *loops) newLogs() *loops {
	logs := *l
	logs.dir = storage.CrashKey{Namespace: l.Name, Owner: l.UID}.LogDir()
	logs.suffix = ".log.gz"
	logs.size = int64(len(storedLog()))
	return &logs
}

// CheckLogs returns an error if a log has no record, or if a loop with logs has no recent one.
func (b *Bucket) CheckLogs() error {
	b.mu.RLock()
	defer b.mu.RUnlock()
	now := b.Now()
	for _, l := range b.all {
		recent := map[int]bool{}
		for _, r := range l.logs.records {
			if _, found := slices.BinarySearch(l.records, r); !found {
				return fmt.Errorf("the log %s has no record", l.logs.key(r))
			}
			if !l.storedAt(r).After(now) && now.Sub(r.time()) <= recentLog {
				recent[r.pod()] = true
			}
		}
		if l.Interval == BackOff && l.schedule[0].log != "" && len(recent) < l.pods() {
			return fmt.Errorf("%d of the %d loops in %s have a log of the last %v, want all", len(recent), l.pods(), l.Name, recentLog)
		}
	}
	return nil
}
