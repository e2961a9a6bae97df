// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/safetext"
)

// fill sets all strings in v to s, except those for which keep returns true.
func fill(v reflect.Value, path, s string, keep func(path string) bool) {
	for _, repeated := range []string{".EarlierHeap", ".OtherHeap", "Heap.Goroutines", "Heap.Threads", "Heap.Python"} {
		if strings.HasSuffix(path, repeated) { // other fields have the same types
			s = s[:min(len(s), 20)] // the record must not exceed its maximum size
		}
	}
	switch v.Kind() {
	case reflect.String:
		if !keep(path) {
			v.SetString(s)
		}
	case reflect.Pointer:
		if v.Type().Elem().PkgPath() == reflect.TypeFor[v1alpha1.CoreDump]().PkgPath() {
			v.Set(reflect.New(v.Type().Elem()))
			fill(v.Elem(), path, s, keep)
		}
	case reflect.Slice:
		if v.Type().Elem().PkgPath() == reflect.TypeFor[v1alpha1.CoreDump]().PkgPath() {
			n := v1alpha1.MaxFrames + 1 // longer than the limit of each list
			if strings.Contains(path, ".Stacks.") || strings.Contains(path, "Heap.") {
				n = 1 // the record must not exceed its maximum size
			}
			v.Set(reflect.MakeSlice(v.Type(), n, n))
			for i := range v.Len() {
				if i > 0 {
					s = s[:min(len(s), 20)] // the record must not exceed its maximum size
				}
				fill(v.Index(i), fmt.Sprintf("%s.%d", path, i), s, keep)
			}
		}
	case reflect.Struct:
		if v.Type().PkgPath() == reflect.TypeFor[v1alpha1.CoreDump]().PkgPath() {
			for i := range v.NumField() {
				fill(v.Field(i), path+"."+v.Type().Field(i).Name, s, keep)
			}
		}
	}
}

func TestStringsOfRecordAreSanitized(t *testing.T) {
	checked := func(path string) bool {
		return path == ".Spec.PodName" || path == ".Spec.ContainerName" || path == ".Status.Codec" ||
			path == ".Status.SHA256" ||
			strings.HasPrefix(path, ".Status.Context.")
	}
	for _, s := range []string{"\x1b[2J\x07", "a\nb", "\x00", "\xff\xfe", "\u202egnp", "é", strings.Repeat("x", 2000),
		strings.Repeat("\x1b", maxText+1)} {
		forged := aRecord()
		identify(aKey, forged)
		fill(reflect.ValueOf(&forged.Spec).Elem(), ".Spec", s, checked)
		fill(reflect.ValueOf(&forged.Status).Elem(), ".Status", s, checked)
		forged.Status.Context = aContext()
		asForged, err := json.Marshal(forged)
		if err != nil {
			t.Fatal(err)
		}
		for how, data := range map[string][]byte{"encoded": mustEncode(t, forged), "decoded": asForged} {
			if how == "encoded" && strings.ContainsFunc(string(data),
				func(r rune) bool { return r > '~' || r < ' ' && r != '\n' }) {
				t.Errorf("encoded: %q", data)
			}
			got, err := decodeRecord(aKey, data, written)
			if err != nil {
				t.Fatal(err)
			}
			if s := got.Status.Summary; len(s.Frames) != v1alpha1.MaxFrames || len(s.Others) != 16 || len(s.Modules) != 32 {
				t.Errorf("%s, a summary with %d frames, %d other threads, %d modules", how, len(s.Frames),
					len(s.Others), len(s.Modules))
			}
			if m := got.Spec.Process.Memory; m != nil {
				t.Errorf("%s, the record has %d memory samples, want none of a list that is too long", how, len(m.Samples))
			}
			for path, text := range allTexts(reflect.ValueOf(got.Spec), ".Spec",
				allTexts(reflect.ValueOf(got.Status), ".Status", map[string]string{})) {
				if !safetext.IsPrintable(text) || len(text) > maxText {
					t.Errorf("%s, %s has %d bytes: %.100q", how, path, len(text), text)
				}
				if text == "" {
					t.Errorf("%s, %s is empty", how, path)
				}
			}
		}
	}
}

func allTexts(v reflect.Value, path string, into map[string]string) map[string]string {
	switch v.Kind() {
	case reflect.String:
		into[path] = v.String()
	case reflect.Pointer:
		if !v.IsNil() {
			allTexts(v.Elem(), path, into)
		}
	case reflect.Slice:
		for i := range v.Len() {
			allTexts(v.Index(i), fmt.Sprintf("%s.%d", path, i), into)
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[metav1.Time]() {
			return into
		}
		for i := range v.NumField() {
			allTexts(v.Field(i), path+"."+v.Type().Field(i).Name, into)
		}
	}
	return into
}

// TestSanitizeSupportsTheTypesOfAllFields fails for a new field with a type that sanitize ignores.
func TestSanitizeSupportsTheTypesOfAllFields(t *testing.T) {
	var check func(path string, typ reflect.Type)
	check = func(path string, typ reflect.Type) {
		switch typ.Kind() {
		case reflect.String, reflect.Bool, reflect.Int32, reflect.Int64:
		case reflect.Pointer, reflect.Slice:
			check(path, typ.Elem())
		case reflect.Struct:
			if typ == reflect.TypeFor[metav1.Time]() {
				return
			}
			for field := range typ.Fields() {
				check(path+"."+field.Name, field.Type)
			}
		default:
			t.Errorf("%s has type %s: add it to sanitize", path, typ)
		}
	}
	check("spec", reflect.TypeFor[v1alpha1.CoreDumpSpec]())
	check("status", reflect.TypeFor[v1alpha1.CoreDumpStatus]())
	check("status", reflect.TypeFor[v1alpha1.PodCrashStatus]())
}

func TestInvalidLabelsAreRemoved(t *testing.T) {
	d := aRecord()
	d.Labels = map[string]string{"app": "shop", "bad key": "x", "bad": "va\nlue", "long": strings.Repeat("x", 64),
		"": "x", "../x": ""}
	for i := range 2 * maxLabels {
		d.Labels[fmt.Sprintf("z%03d", i)] = "x"
	}
	got, err := decodeRecord(aKey, mustEncode(t, d), written)
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Labels) != maxLabels || got.Labels["app"] != "shop" || got.Labels["z000"] != "x" {
		t.Errorf("there are %d labels", len(got.Labels))
	}
	for name := range got.Labels {
		if name != "app" && !strings.HasPrefix(name, "z") {
			t.Errorf("label %q was not removed", name)
		}
	}
}
