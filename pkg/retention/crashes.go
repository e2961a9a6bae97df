// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"encoding/hex"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
)

// Crashes describes the crash records of a namespace with one UID, or those of the unidentified
// crashes of a node.
type Crashes struct {
	// CrashKey has no ID.
	storage.CrashKey
	// Origin is nil if it has not been read.
	Origin *Origin
	// Records are sorted by the time of the crash, the oldest first.
	Records []CrashRecord
	// unlisted is the ID of the first record after Records, if Crashes.list has omitted some.
	unlisted string
	// logs contains the logs of exits, sorted like Records. Each has no other object.
	logs []CrashRecord
	// hasLogs is true if scanOwners has found the directory of the logs.
	hasLogs bool
	// hasModules is true if modules have the UID. They need its history to tell their cluster.
	hasModules bool
	// small is the result of Sweep.isSmall.
	small bool
	// History contains the objects with the history of the namespace, the current one last.
	History []storage.Object
}

// CrashRecord describes the one or two objects of a crash record. A million of them can be in
// memory, so it is small and contains no pointers.
type CrashRecord struct {
	id           crashID
	record, core bool // the objects that exist; see storage.CrashKey
	log          bool // bytes and stored exclude the log if there is a record
	counted      bool // an earlier run has added the crash to the history
	surplus      bool // see Crashes.markSurplus, or for a log Crashes.leaveLogs
	bytes        uint32
	stored       int64 // Unix time of the last write, by the clock of the store
}

// crashID contains the fields ID and PodHash of a storage.CrashKey.
type crashID struct {
	id  [len("yyyymmddthhmmssz-0123456789")]byte
	pod [4]byte // PodHash in binary
}

func newCrashID(k storage.CrashKey) (id crashID) {
	copy(id.id[:], k.ID)
	_, _ = hex.Decode(id.pod[:], []byte(k.PodHash)) // valid
	return id
}

// ID returns the ID of the crash.
func (r *CrashRecord) ID() string { return string(r.id.id[:]) }

// lastWrite returns the time of the last write, by the clock of the store.
func (r *CrashRecord) lastWrite() time.Time { return time.Unix(r.stored, 0) }

// created returns the time from which rules count the age of the record; see the package comment.
func (r *CrashRecord) created() time.Time {
	return created(storage.Key{ID: r.ID()}.Time(), r.lastWrite())
}

// contains reports whether there is a record of the crash.
func (c *Crashes) contains(id string) bool {
	_, ok := slices.BinarySearchFunc(c.Records, id, func(r CrashRecord, id string) int { return strings.Compare(r.ID(), id) })
	return ok
}

func (c *Crashes) key(r *CrashRecord) storage.CrashKey {
	k := storage.CrashKey{Namespace: c.Namespace, Owner: c.Owner, ID: r.ID()}
	if c.Namespace != storage.UnknownNamespace {
		k.PodHash = hex.EncodeToString(r.id.pod[:])
	}
	return k
}

// keys returns the keys of the objects of a record. Without the second object, the first one would
// claim that the core is still expected.
func (c *Crashes) keys(r *CrashRecord) (keys recordFirst) {
	if r.record {
		keys.record = c.key(r).Record()
	}
	if r.core {
		keys.others = []string{c.key(r).CoreRecord()}
	}
	if r.log {
		keys.others = append(keys.others, c.key(r).Log())
	}
	return keys
}

// crashes returns the crashes of a namespace or node, and creates them if necessary.
func (inv *Inventory) crashes(namespace, owner string) *Crashes {
	if n := len(inv.Crashes); n > 0 && inv.Crashes[n-1].Namespace == namespace && inv.Crashes[n-1].Owner == owner {
		return inv.Crashes[n-1]
	}
	k := storage.CrashKey{Namespace: namespace, Owner: owner}
	c := inv.byOwner[k]
	if c == nil {
		c = &Crashes{CrashKey: k}
		inv.byOwner[k] = c
		inv.Crashes = append(inv.Crashes, c)
	}
	return c
}

// add adds an object of a crash record. Keys must come in sorted order.
func (c *Crashes) add(k storage.CrashKey, core bool, o storage.Object) {
	last := len(c.Records) - 1
	if id := newCrashID(k); last < 0 || c.Records[last].id != id {
		c.Records = append(c.Records, CrashRecord{id: id})
		last++
	}
	r := &c.Records[last]
	r.record = r.record || !core
	r.core = r.core || core
	r.bytes = uint32(min(int64(r.bytes)+o.Size, math.MaxUint32))
	r.stored = max(r.stored, o.LastModified.Unix())
}

// readCrashOrigin returns the origin of crash records. They have the same, but the node handler
// could not always determine the cluster. Without records, it is the origin of the history. It
// returns nil if nothing can be parsed.
func readCrashOrigin(ctx context.Context, from *storage.Dumps, c *Crashes) (*Origin, error) {
	if len(c.Records) == 0 {
		h, err := history.Load(ctx, from.Bucket(), c.Namespace, c.Owner)
		if errors.Is(err, storage.ErrCorrupt) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		return &Origin{NamespaceUID: c.Owner, ClusterUID: h.ClusterUID}, nil
	}
	var origin *Origin
	crashes := from.Crashes()
	for i := range c.Records {
		r := &c.Records[i]
		key := storage.CrashKey.Record
		if !r.record {
			key = storage.CrashKey.CoreRecord
		}
		l, err := crashes.Read(ctx, storage.Object{Key: key(c.key(r))})
		if err != nil && !errors.Is(err, storage.ErrNotFound) {
			return nil, err
		}
		if l.Record == nil {
			continue
		}
		if o := originOf(&l.Record.Spec); o.ClusterUID != "" || origin == nil {
			origin = &o
		}
		if origin.ClusterUID != "" {
			break
		}
	}
	return origin, nil
}
