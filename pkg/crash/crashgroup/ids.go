// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"encoding/json"
	"hash/maphash"
	"strings"
)

// IDs is a list of IDs of crashes. It can have a million of them.
type IDs []string

// UnmarshalJSON implements json.Unmarshaler. For a list as package json writes it, it allocates
// only twice, and the IDs share their memory.
func (ids *IDs) UnmarshalJSON(data []byte) error {
	text, begins := strings.CutPrefix(string(data), `["`)
	text, ends := strings.CutSuffix(text, `"]`)
	*ids = strings.Split(text, `","`)
	if begins && ends && strings.Count(text, `"`) == 2*(len(*ids)-1) && !strings.Contains(text, `\`) {
		return nil
	}
	*ids = nil
	return json.Unmarshal(data, (*[]string)(ids))
}

// index finds the counter of a crash. It is a hash table with linear probing that refers to the IDs
// in the counters, and needs a quarter of the memory of a map. The zero value is empty.
type index struct {
	counters []*counter
	slots    []slot // at most three quarters are used
	used     int
}

// slot refers to counters[counter-1].Crashes[crash]. The zero value is an unused slot.
type slot struct{ counter, crash uint32 }

var seed = maphash.MakeSeed()

func (x *index) id(s slot) string { return x.counters[s.counter-1].Crashes[s.crash] }

// slotOf returns the slot with an ID, or else the unused one for it.
func (x *index) slotOf(id string) *slot {
	for i := maphash.String(seed, id) >> 1; ; i++ {
		if s := &x.slots[i%uint64(len(x.slots))]; s.counter == 0 || x.id(*s) == id {
			return s
		}
	}
}

// find returns nil for an unknown ID.
func (x *index) find(id string) *counter {
	if x.used > 0 {
		if s := x.slotOf(id); s.counter > 0 {
			return x.counters[s.counter-1]
		}
	}
	return nil
}

// grow makes space for n more IDs.
func (x *index) grow(n int) {
	if 4*(x.used+n) <= 3*len(x.slots) {
		return
	}
	old := x.slots
	x.slots = make([]slot, 2*(x.used+n))
	for _, s := range old {
		if s.counter > 0 {
			*x.slotOf(x.id(s)) = s
		}
	}
}

// add adds the last n IDs of counters[i].
func (x *index) add(i, n int) {
	x.grow(n)
	x.used += n
	ids := x.counters[i].Crashes
	for crash := len(ids) - n; crash < len(ids); crash++ {
		*x.slotOf(ids[crash]) = slot{uint32(i + 1), uint32(crash)}
	}
}
