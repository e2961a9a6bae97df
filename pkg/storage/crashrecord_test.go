// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/safetext"
)

var aCrashKey = CrashKey{Namespace: aKey.Namespace, Owner: "3f1c7a90-1111-2222-3333-444455556666", ID: aKey.ID, PodHash: HashPod(aKey.Pod)}

func aCrash() *v1alpha1.PodCrash {
	c := aRecord().PodCrash()
	c.Spec.NamespaceUID = aCrashKey.Owner
	c.Status.Core.State = v1alpha1.CorePending
	c.Status.Repeats = &v1alpha1.CrashRepeats{Count: 200, LastTime: metav1.Unix(1_790_000_100, 0)}
	for i := range int64(200) {
		c.Status.Repeats.Times = append(c.Status.Repeats.Times, metav1.Unix(1_790_000_000+i, 0))
	}
	return c
}

func TestInvalidCrashRecordsAreCorrupt(t *testing.T) {
	good, err := EncodeCrash(aCrashKey, aCrash())
	if err != nil {
		t.Fatal(err)
	}
	if c, err := DecodeCrash(aCrashKey, good, written); err != nil || len(c.Status.Repeats.Times) != v1alpha1.MaxRepeatTimes {
		t.Fatalf("got %+v, %v", c, err)
	}
	for _, change := range [][2]string{
		{`"kind":"PodCrash"`, `"kind":"CoreDump"`},
		{`"namespaceUID":"3f1c`, `"namespaceUID":"4f1c`},
		{`"podName":"`, `"podName":"../`},
		{`"state":"Pending"`, `"state":"Lost"`},
		{`"count":200`, `"count":-1`},
		{`{`, strings.Repeat(" ", MaxRecordSize) + `{`},
	} {
		data := strings.Replace(string(good), change[0], change[1], 1)
		if c, err := DecodeCrash(aCrashKey, []byte(data), written); data == string(good) || !errors.Is(err, ErrCorrupt) {
			t.Errorf("%.40s: got %+v, %v", change[1], c, err)
		}
	}
}

func FuzzParseCrashKey(f *testing.F) {
	f.Add(aCrashKey.Record())
	f.Add(aCrashKey.CoreRecord())
	f.Add("_unknown/_crashes/node-1.example/" + anID + ".json")
	f.Add("_crashes/_unknown/node-1/" + anID + ".json")
	f.Add("_crashes/shop/../" + anID + ".json")
	f.Add(aKey.Record())
	f.Fuzz(func(t *testing.T, key string) {
		k, core, ok := ParseCrashKey(key)
		if !ok {
			return
		}
		if again := map[bool]string{false: k.Record(), true: k.CoreRecord()}[core]; again != key {
			t.Errorf("%q became %q", key, again)
		}
		if err := CheckKey(key); err != nil || MaxPrefixSize+1+len(key) > MaxKeySize || !strings.HasPrefix(key, k.Dir()) {
			t.Errorf("key %q: %v", key, err)
		}
		if e, ok := ParseKey(key); ok {
			t.Errorf("%q is also the dump %+v", key, e)
		}
	})
}

func FuzzDecodeCrash(f *testing.F) {
	good, err := EncodeCrash(aCrashKey, aCrash())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Add([]byte(strings.Replace(string(good), `"time":"20`, `"time":"99`, 1)))
	f.Add([]byte(strings.Replace(string(good), `"state":"Pending"`, `"state":"Missing","reason":"\u001b[2J"`, 1)))
	f.Fuzz(func(t *testing.T, data []byte) {
		c, err := DecodeCrash(aCrashKey, data, written)
		if err != nil {
			if !errors.Is(err, ErrCorrupt) {
				t.Errorf("got %v, want %v", err, ErrCorrupt)
			}
			return
		}
		if k, err := ParseName(c.Namespace, c.Name); err != nil || k.ID != aCrashKey.ID || c.Spec.NamespaceUID != aCrashKey.Owner {
			t.Errorf("got %+v, %v", c, err)
		}
		for path, text := range allTexts(reflect.ValueOf(c.Spec), "spec",
			allTexts(reflect.ValueOf(c.Status), "status", map[string]string{})) {
			if !safetext.IsPrintable(text) || len(text) > maxText {
				t.Errorf("%s is not sanitized: %q", path, text)
			}
		}
		again, err := EncodeCrash(aCrashKey, c)
		if err != nil {
			t.Fatalf("cannot be encoded again: %v", err)
		}
		if back, err := DecodeCrash(aCrashKey, again, written); err != nil || !apiequality.Semantic.DeepEqual(back, c) {
			t.Errorf("encoded again, it is another: %v\n%+v\n%+v", err, back, c)
		}
	})
}

func TestPagesExpire(t *testing.T) {
	pages := crashPages{window{newestID: endOfTime, complete: true}, time.Now().Add(maxPageAge)}
	pages.add(newCrashObject(Object{Key: aCrashKey.Record()}))
	pages.add(newCrashObject(Object{Key: "_crashes/shop/1/20000101t000000z-0123456789.01234567.json"}))
	pages.compress()
	if !pages.canContinue(aCrashKey.Record()) {
		t.Error("the list is not used for the page after one of its records")
	}
	for _, last := range []string{"", aCrashKey.CoreRecord(), "_crashes/shop/1/20100101t000000z-0123456789.01234567.json"} {
		if pages.canContinue(last) {
			t.Errorf("the list is used for the page after %q, but does not contain it", last)
		}
	}
	pages.expiry = time.Now().Add(-time.Second)
	if pages.canContinue(aCrashKey.Record()) {
		t.Error("an old list is used")
	}
}

func TestRecordOfAnExitMustNotContradictItself(t *testing.T) {
	c := aCrash()
	c.Spec.Process = v1alpha1.Process{Exit: &v1alpha1.ContainerExit{Code: 137, Reason: "OOM\x1b", MemoryLimit: 512}}
	c.Status.Core.State = v1alpha1.CoreMissing
	good, err := EncodeCrash(aCrashKey, c)
	if err != nil {
		t.Fatalf("encode a valid exit: %v", err)
	}
	if c, err := DecodeCrash(aCrashKey, good, written); err != nil || c.Spec.Process.Exit.Code != 137 || strings.Contains(c.Spec.Process.Exit.Reason, "\x1b") {
		t.Fatalf("decoded %+v, %v, want the exit with a printable reason", c, err)
	}
	for _, change := range [][2]string{
		{`"state":"Missing"`, `"state":"Pending"`},
		{`"exit":`, `"signal":9,"exit":`},
		{`"exit":`, `"snapshot":true,"exit":`},
		{`"memoryLimit":512`, `"memoryLimit":-1`},
		{`"memoryLimit":512`, `"memory":{"samples":[{"anonymous":-1}]}`},
		{`"memoryLimit":512`, `"memory":{"samples":[{"millisecondsBeforeExit":1},{"millisecondsBeforeExit":2}]}`},
		{`"memoryLimit":512`, `"memory":{"samples":[{}` + strings.Repeat(",{}", v1alpha1.MaxMemorySamples) + `]}`},
		{`"memoryLimit":512`, `"memory":{"heap":{"functions":[{},{},{},{},{},{}]}}`},
		{`"memoryLimit":512`, `"memory":{"otherHeap":{"python":{"variables":[{},{},{},{}]}}}`},
		{`"memoryLimit":512`, `"memory":{"earlierHeap":{"goroutines":[{},{},{},{},{},{}]}}`},
		{`"memoryLimit":512`, `"memory":{"otherHeap":{"threads":[{"frames":[{},{},{},{}]}]}}`},
	} {
		if _, err := DecodeCrash(aCrashKey, []byte(strings.Replace(string(good), change[0], change[1], 1)), written); !errors.Is(err, ErrCorrupt) {
			t.Errorf("the error for %s is %v, want ErrCorrupt", change[1], err)
		}
	}
}
