// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"reflect"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/spool"
)

// Crash.process copies the fields of spool.Meta to those of v1alpha1.Process with the same name in
// JSON. It would fail for a value that does not fit.
func TestFieldsOfProcessHaveTheSameTypeInTheSpool(t *testing.T) {
	inSpool := map[string]reflect.Type{}
	for f := range reflect.TypeFor[spool.Meta]().Fields() {
		inSpool[jsonName(f)] = f.Type
	}
	shared := 0
	for f := range reflect.TypeFor[v1alpha1.Process]().Fields() {
		source, found := inSpool[jsonName(f)]
		if !found {
			continue
		}
		shared++
		target := f.Type
		if target.Kind() == reflect.Pointer {
			target = target.Elem()
		}
		if source.Kind() == reflect.Pointer {
			source = source.Elem()
		}
		if source != target {
			t.Errorf("%s: %v in the spool, %v in the API", f.Name, source, f.Type)
		}
	}
	if shared == 0 {
		t.Error("no field is copied")
	}
}

func jsonName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}

func TestRecordOmitsOnlyAnUnknownUser(t *testing.T) {
	for uid, known := range map[int64]bool{-1: false, 0: true, 1000: true} {
		c := Crash{Meta: &spool.Meta{UID: uid}}
		if got := c.CoreDump().Spec.Process.UID; (got != nil) != known || known && *got != uid {
			t.Errorf("UID %d is recorded as %v", uid, got)
		}
	}
}

func TestOnlyTheCoreOfASnapshotHasItsStatus(t *testing.T) {
	for name, c := range map[string]Crash{
		"crash":   {Meta: &spool.Meta{}, Outcome: &spool.Outcome{HoldMicros: 1}},
		"21d51f4": {Meta: &spool.Meta{Snapshot: true}, Outcome: &spool.Outcome{HoldMicros: 1}},
		"no core": {Meta: &spool.Meta{Snapshot: true, Original: true}, Outcome: &spool.Outcome{HoldMicros: 1, Suppressed: spool.ReasonKilled}},
	} {
		if got := c.PodCrash().Status.Core.Snapshot; got != nil {
			t.Errorf("%s: %+v, want no claim about a core", name, got)
		}
	}
}
