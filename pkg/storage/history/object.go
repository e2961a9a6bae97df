// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"encoding/json"
	"fmt"
	"time"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/safetext"
)

// MaxCrashes is the number of IDs of crashes that fit into an object with 3 MiB of groups.
const MaxCrashes = 1_000_000

const (
	// formatVersion is the version of the format. Older programs reject a newer one.
	formatVersion = 1
	// maxSize is the maximum size of an object in bytes.
	maxSize = 32 << 20
	// maxGroupsSize is the maximum size without the IDs of the crashes. It limits the memory of the
	// API server, which needs several times as much.
	maxGroupsSize = 8 << 20
	// idSize is the size of an ID in JSON.
	idSize = int64(len(`"yyyymmddthhmmssz-0123456789",`))
)

// object is the content of an object.
type object struct {
	Version int `json:"version"`
	// Complete is Limits.Complete. It must follow Version; see head.
	Complete time.Time `json:"complete,omitzero"`
	// Irregular is History.irregular.
	Irregular time.Time `json:"irregular,omitzero"`
	// ClusterUID is the UID of the cluster with the namespace.
	ClusterUID string `json:"clusterUID"`
	// Groups are sorted by name.
	Groups []*crashgroup.Group `json:"groups"`
	// Others is History.others, sorted.
	Others crashgroup.IDs `json:"others,omitempty"`
	// Series has a line for each series of Others: its name, and the indexes of its IDs, separated
	// by spaces. It is text, because released programs reject long lists; see maxEntries.
	Series string `json:"series,omitempty"`
	// NewErrors contains the sorted IDs of the stored records with status.newError, separated by
	// spaces. It is text for the same reason. Release 6252763b and earlier ones drop it.
	NewErrors string `json:"newErrors,omitempty"`
	// Inherited is History.inherited, separated by spaces. Release 0.12.0 drops it.
	Inherited string `json:"inherited,omitempty"`
}

// crashes returns the number of IDs in the groups.
func (o *object) crashes() (n int) {
	for _, g := range o.Groups {
		n += len(g.Crashes)
	}
	return n
}

// encode merges the groups with the fewest crashes if they would exceed maxGroupsSize. Pods choose
// the names of functions, which can be long.
func (o *object) encode() ([]byte, error) {
	for {
		data, err := json.Marshal(o)
		if err != nil {
			return nil, err
		}
		size := int64(len(data)-len(o.Series)-len(o.NewErrors)) - idSize*int64(o.crashes()+len(o.Others))
		if size <= maxGroupsSize && len(data) <= maxSize && shapeOf(data).check() == nil {
			return data, nil
		}
		if len(data) > maxSize && o.Series+o.NewErrors != "" { // unlike groups, they change no count
			o.Series = ""
			o.NewErrors = ""
			continue
		}
		if len(o.Groups) < 2 {
			return nil, fmt.Errorf("%w history of crashes: it has %d bytes, but at most %d are allowed", storage.ErrInvalid, len(data), maxSize)
		}
		o.Groups = crashgroup.Limit(o.Groups, len(o.Groups)/2)
	}
}

// decode returns ErrCorrupt if the data is invalid.
func decode(data []byte) (*object, error) {
	o := &object{}
	if len(data) > maxSize {
		return nil, fmt.Errorf("%w history of crashes: it has more than %d bytes", storage.ErrCorrupt, maxSize)
	}
	if err := shapeOf(data).check(); err != nil {
		return nil, fmt.Errorf("%w history of crashes: %w", storage.ErrCorrupt, err)
	}
	if err := json.Unmarshal(data, o); err != nil {
		return nil, fmt.Errorf("%w history of crashes: %s", storage.ErrCorrupt, safetext.Line(err.Error(), 200))
	}
	if o.Version != formatVersion {
		return nil, fmt.Errorf("%w history of crashes: it has version %d, but this program supports only version %d",
			storage.ErrCorrupt, o.Version, formatVersion)
	}
	for _, g := range o.Groups {
		if g == nil || g.Name == "" {
			return nil, fmt.Errorf("%w history of crashes: a group has no name", storage.ErrCorrupt)
		}
	}
	return o, nil
}
