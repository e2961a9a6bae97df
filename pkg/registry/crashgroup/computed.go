// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"context"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"
	"k8s.io/apimachinery/pkg/runtime/serializer/cbor/direct"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/registry/listmeta"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/budget"
)

// memoryFactor is the approximate ratio of the memory of a group to its size in CBOR.
const memoryFactor = 2

// computed contains the groups of a namespace. They are compressed, because those of all namespaces
// should fit into the cache: otherwise, each list of all namespaces would count all crashes again.
// It never changes.
type computed struct {
	part
	version string    // of the history.Listing
	claimed string    // the times that the claims about versions depend on
	now     time.Time // of the claims
	objects []storage.Object
	groups  []byte // compressed array in CBOR, which is decoded four times as fast as JSON
	err     error  // see skipped
}

// withoutStacks contains groups without stacks, ready to be sent; see crashgroup.Short.
type withoutStacks struct {
	of     *computed
	groups []listed
}

var (
	encoder, _ = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1)) // the options are valid
	decoder, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(0))
)

// newComputed changes the metadata of the groups.
func newComputed(version, claimed string, p part, groups []*v1alpha1.CrashGroup, now time.Time) (*computed, error) {
	ns := p.namespaceID
	c := &computed{part: p, version: version, claimed: claimed, now: now}
	for _, g := range groups {
		identify(ns, g)
		data, err := direct.Marshal(g)
		if err != nil {
			return nil, err
		}
		c.objects = append(c.objects, groupObject(ns, g, data))
	}
	data, err := direct.Marshal(groups)
	c.groups = slices.Clone(encoder.EncodeAll(data, nil)) // which has the capacity of data
	return c, err
}

// isCurrent reports whether c, which can be nil, contains the current groups.
func (c *computed) isCurrent(version, claimed string) bool {
	return c != nil && c.version == version && c.claimed == claimed
}

func (c *computed) size() int64 {
	const own = 1 << 10
	return int64(own + len(c.workload) + len(c.objects)*listmeta.ObjectSize + cap(c.groups))
}

// skipped returns what replaces the groups of a namespace that cannot be counted. Lists and watches
// report it.
func skipped(ns namespaceID, err error) *computed {
	report := newObject(keyOf(ns, ""), []byte(err.Error()))
	return &computed{namespaceID: ns, objects: []storage.Object{report}, err: err}
}

// decode returns new groups, and reserves their memory. The caller owns them.
func (c *computed) decode(ctx context.Context, memory *budget.Reservation) (groups []*v1alpha1.CrashGroup, err error) {
	var size int64
	for _, obj := range c.objects {
		size += obj.Size
	}
	if err := memory.Wait(ctx, (1+memoryFactor)*size); err != nil {
		return nil, err
	}
	data, err := decoder.DecodeAll(c.groups, nil)
	if err == nil {
		err = direct.Unmarshal(data, &groups)
	}
	return groups, err
}

// groups returns the groups of c, sorted by name, with or without stacks. The caller must not
// change them.
func (r *Reader) groups(ctx context.Context, c *computed, stacks bool) ([]listed, error) {
	if c.err != nil {
		return []listed{{Key: keyOf(c.namespaceID, ""), Object: c.objects[0], NamespaceUID: c.uid, Err: c.err}}, nil
	}
	if len(c.objects) == 0 {
		return nil, nil
	}
	if known, _ := r.withoutStacks.Get(c.part); !stacks && known.of == c {
		return known.groups, nil
	}
	memory := r.budget.Begin(c.name)
	defer memory.Release()
	groups, err := c.decode(ctx, memory)
	if err != nil {
		return nil, err
	}
	all := make([]listed, len(groups))
	total := int64(len(c.workload)) // a client chooses its length
	for i, g := range groups {
		obj := c.objects[i]
		g.ResourceVersion = obj.ResourceVersion()
		if !stacks {
			g = crashgroup.Short(g, c.now)
			data, err := direct.Marshal(g)
			if err != nil {
				return nil, err
			}
			obj.Size = int64(len(data))
			total += obj.Size * memoryFactor
		}
		all[i] = listed{Key: keyOf(c.namespaceID, g.Name), Object: obj, Record: g, NamespaceUID: c.uid}
	}
	if !stacks {
		r.withoutStacks.Add(c.part, withoutStacks{c, all}, total)
	}
	return all, nil
}
