// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"time"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/signature"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/publish"
)

const (
	// maxStacks is the maximum number of stacks of a container that are collected separately.
	// Together with the pace of each stack, it limits the objects that a container can create.
	maxStacks = 8
	// reservedStacks is the number of further ones for the first stack of a group or version.
	reservedStacks = 4
)

// series identifies crashes that share a record. The fields are digests or texts of any length.
type series struct {
	container string
	// group identifies the crash group and the version. It and stack are "" for all stacks beyond
	// the limit.
	group, stack string
}

// file returns the name of the file in which the crashes are collected.
func (s series) file() string {
	sum := sha256.Sum256([]byte(s.container + "\x00" + s.group + "\x00" + s.stack))
	return hex.EncodeToString(sum[:16]) + collectionSuffix
}

// seriesOf returns the series of a crash. Crashes with incomplete stacks are equal if the
// functions that crashed are equal.
func seriesOf(c *publish.Crash, f *file) series {
	id, _ := cgroup.Parse(c.Meta.Cgroup) // identifies the pod also if the process is privileged
	key := series{
		container: strings.Join([]string{f.Key.Dir(), id.PodUID, c.Container.PodUID, c.Container.Container, f.Crash.Spec.ImageID}, "/"),
		group:     crash.GroupSignature(f.Crash) + crashgroup.VersionKey(f.Crash),
	}
	if remark := f.Crash.Spec.Process.Remark(); remark != "" { // must not share a record with crashes
		key.container += "/" + remark
	}
	if c.Trace != nil && c.LogTrace == nil {
		key.stack = signature.Location(c.Trace)
	}
	if s := f.Crash.Status.Summary; key.stack == "" && s != nil {
		key.stack = s.Signature
	}
	if p := f.Crash.Spec.Process; key.stack == "" {
		key.stack = strings.Join([]string{f.Crash.Status.Core.Reason, p.SignalName, p.Executable}, " ")
	}
	return key
}

// admit returns the series that collects a crash within the limits, and creates its collection. The
// collection is nil if the node has too many.
func (r *Recorder) admit(key series, now time.Time) (series, *collection) {
	limit := maxStacks + reservedStacks
	for other := range r.collections {
		if other.container == key.container && other.group == key.group {
			limit = maxStacks
		}
	}
	isStack := func(other series) bool { return other.container == key.container && other.stack != "" }
	if r.collections[key] == nil && !r.reduce(isStack, limit, now) {
		key = series{container: key.container}
	}
	if r.collections[key] == nil && r.reduce(func(series) bool { return true }, maxCollections, now) {
		r.collections[key] = &collection{}
	}
	return key, r.collections[key]
}

// reduce reports whether fewer than limit of the selected series remain. To achieve that, it ends
// those that only exist because their loop ages, beginning with the longest time without a crash.
func (r *Recorder) reduce(selected func(series) bool, limit int, now time.Time) bool {
	for {
		count := 0
		var key series
		var idlest *collection
		for other, c := range r.collections {
			if !selected(other) {
				continue
			}
			count++
			isIdler := idlest == nil || c.crashed.Before(idlest.crashed)
			if isIdler && r.canEnd(c, now) {
				key = other
				idlest = c
			}
		}
		if count < limit || idlest == nil {
			return count < limit
		}
		if r.drop(key, now) != nil {
			return false // Run tries again, and logs the error
		}
	}
}
