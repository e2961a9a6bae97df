// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/safetext"
)

var aKey = Key{"shop", "app-0", "main", anID}

func aRecord() *v1alpha1.CoreDump {
	return &v1alpha1.CoreDump{
		Labels: map[string]string{"app": "shop", "example.com/tier": ""},
		Spec: v1alpha1.CoreDumpSpec{PodName: "app-0", ContainerName: "main",
			Process: v1alpha1.Process{Executable: "/app/server", Time: metav1.Time{Time: aKey.Time()}}},
		Status: v1alpha1.CoreDumpStatus{Size: 10, StoredSize: 5, Codec: "zst", SHA256: strings.Repeat("0f", 32)},
	}
}

func mustEncode(t *testing.T, d *v1alpha1.CoreDump) []byte {
	t.Helper()
	data, err := EncodeRecord(aKey, d)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

var written = time.Date(2026, 3, 4, 5, 7, 0, 0, time.UTC)

func TestEncodedRecordIsStable(t *testing.T) {
	first := mustEncode(t, aRecord())
	d, err := decodeRecord(aKey, first, written)
	if err != nil {
		t.Fatal(err)
	}
	if d.Name != aKey.Name() || d.Namespace != "shop" || len(d.UID) != 36 ||
		!d.CreationTimestamp.Time.Equal(aKey.Time()) || d.Kind != "CoreDump" ||
		d.APIVersion != "coredump.example.io/v1alpha1" || d.Labels["app"] != "shop" || len(d.Labels) != 2 {
		t.Errorf("got %+v", d)
	}
	if d.ResourceVersion != fmt.Sprint(written.UnixNano()) {
		t.Errorf("got resource version %s", d.ResourceVersion)
	}
	if again := mustEncode(t, d); string(again) != string(first) {
		t.Errorf("encoded again:\n%s\nfirst:\n%s", again, first)
	}
}

func TestResourceVersionIsPositive(t *testing.T) {
	for _, at := range []time.Time{{}, time.Unix(-5, 0)} {
		if d, err := decodeRecord(aKey, mustEncode(t, aRecord()), at); err != nil ||
			strings.HasPrefix(d.ResourceVersion, "-") || d.ResourceVersion == "0" {
			t.Errorf("written at %v: got %v, %v", at, d, err)
		}
	}
}

func aContext(files ...v1alpha1.ContextFile) *v1alpha1.StoredContext {
	return &v1alpha1.StoredContext{StoredSize: 7, SHA256: strings.Repeat("1e", 32),
		Files: append(files, v1alpha1.ContextFile{Name: "pod.json", Size: 3})}
}

func TestContradictoryRecordIsInvalid(t *testing.T) {
	for want, change := range map[string]func(*v1alpha1.CoreDump){
		"negative|size":                 func(d *v1alpha1.CoreDump) { d.Status.Size = -1 },
		"storedSize -1":                 func(d *v1alpha1.CoreDump) { d.Status.StoredSize = -1 },
		"storedSize 5, promisedSize -1": func(d *v1alpha1.CoreDump) { d.Status.PromisedSize = -1 },
		"from 0 to":                     func(d *v1alpha1.CoreDump) { d.Status.Size = 1 << 62 },
		`codec "lz4"`:                   func(d *v1alpha1.CoreDump) { d.Status.Codec = "lz4" },
		"sha256":                        func(d *v1alpha1.CoreDump) { d.Status.SHA256 = "abc" },
		"64 hex digits":                 func(d *v1alpha1.CoreDump) { d.Status.SHA256 = "" },
		"lower case":                    func(d *v1alpha1.CoreDump) { d.Status.SHA256 = strings.Repeat("AB", 32) },
		`pod "other"`:                   func(d *v1alpha1.CoreDump) { d.Spec.PodName = "other" },
		`container "side"`:              func(d *v1alpha1.CoreDump) { d.Spec.ContainerName = "side" },
		`in "_unknown"`:                 func(d *v1alpha1.CoreDump) { d.Spec.Capture.Identity = v1alpha1.IdentityUnknown },
		`a crash context with sha256 "x"`: func(d *v1alpha1.CoreDump) {
			d.Status.Context = aContext()
			d.Status.Context.SHA256 = "x"
		},
		"a crash context of 9000000 bytes": func(d *v1alpha1.CoreDump) {
			d.Status.Context = aContext()
			d.Status.Context.StoredSize = 9e6
		},
		`name "../x"`:  func(d *v1alpha1.CoreDump) { d.Status.Context = aContext(v1alpha1.ContextFile{Name: "../x"}) },
		"another file": func(d *v1alpha1.CoreDump) { d.Status.Context = aContext(v1alpha1.ContextFile{Name: "pod.json"}) },
		"has -1 bytes": func(d *v1alpha1.CoreDump) { d.Status.Context = aContext(v1alpha1.ContextFile{Name: "a", Size: -1}) },
		"together is 16777216": func(d *v1alpha1.CoreDump) {
			d.Status.Context = aContext(v1alpha1.ContextFile{Name: "a", Size: 1 << 40})
		},
		"context of 65 files": func(d *v1alpha1.CoreDump) { d.Status.Context = aContext(make([]v1alpha1.ContextFile, 64)...) },
	} {
		d := aRecord()
		change(d)
		want, _, _ = strings.Cut(want, "|")
		if _, err := EncodeRecord(aKey, d); err == nil || want != "negative" && !strings.Contains(err.Error(), want) {
			t.Errorf("encoded: got %v, want %s", err, want)
		}
		forged := aRecord()
		identify(aKey, forged)
		change(forged)
		data, err := json.Marshal(forged)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := decodeRecord(aKey, data, written); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: decoded: got %v, want %v", want, err, ErrCorrupt)
		}
	}
	if _, err := EncodeRecord(Key{"Shop", "app-0", "main", anID}, aRecord()); !errors.Is(err, ErrInvalid) {
		t.Errorf("an invalid key: got %v", err)
	}
}

func TestDecodeRecordRejectsInvalidData(t *testing.T) {
	good := string(mustEncode(t, aRecord()))
	for name, data := range map[string]string{
		"nothing":         "",
		"null":            "null",
		"no object":       "[]",
		"cut":             good[:len(good)-10],
		"two of them":     good + good,
		"another kind":    strings.Replace(good, `"CoreDump"`, `"Secret"`, 1),
		"another version": strings.Replace(good, "v1alpha1", "v9", 1),
		"another name":    strings.Replace(good, `"app-0.main.`, `"app-1.main.`, 1),
		"another space":   strings.Replace(good, `"namespace": "shop"`, `"namespace": "bank"`, 1),
		"deep":            `{"x":` + strings.Repeat("[", 500_000),
		"deep objects":    strings.Repeat(`{"metadata":`, 50_000),
		"too long":        good + strings.Repeat(" ", MaxRecordSize),
		"a size in words": strings.Replace(good, `"size": 10`, `"size": "ten"`, 1),
		"a huge number":   strings.Replace(good, `"size": 10`, `"size": 1e400`, 1),
	} {
		_, err := decodeRecord(aKey, []byte(data), written)
		if !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: got %v, want %v", name, err, ErrCorrupt)
		} else if len(err.Error()) > 500 || !safetext.IsPrintable(err.Error()) {
			t.Errorf("%s: the error is not fit for a log: %q", name, err)
		}
	}
}

func TestDecodeRecordIgnoresForgedMetadata(t *testing.T) {
	d := aRecord()
	identify(aKey, d)
	uid := d.UID
	now := metav1.Now()
	d.UID = "forged"
	d.CreationTimestamp = now
	d.DeletionTimestamp = &now
	d.ResourceVersion = "-1"
	d.Generation = 7
	d.GenerateName = "x"
	if err := json.Unmarshal([]byte(`{"metadata": {"selfLink": "y"}}`), d); err != nil { // the field is deprecated
		t.Fatal(err)
	}
	d.Finalizers = []string{"x/y"}
	d.OwnerReferences = []metav1.OwnerReference{{Kind: "Node", Name: "x", UID: "y"}}
	d.Annotations = map[string]string{"kubectl.kubernetes.io/last-applied-configuration": "{}"}
	d.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "x"}}
	data, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	got, err := decodeRecord(aKey, data, written)
	if err != nil {
		t.Fatal(err)
	}
	want := metav1.ObjectMeta{Name: aKey.Name(), Namespace: "shop", UID: uid,
		CreationTimestamp: metav1.Time{Time: aKey.Time()}, ResourceVersion: fmt.Sprint(written.UnixNano()),
		Labels: aRecord().Labels}
	if !apiequality.Semantic.DeepEqual(got.ObjectMeta, want) {
		t.Errorf("got  %+v\nwant %+v", got.ObjectMeta, want)
	}
}

func FuzzDecodeRecord(f *testing.F) {
	good, err := EncodeRecord(aKey, aRecord())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Add([]byte(`{"metadata":{"labels":{"a":"b"},"creationTimestamp":"0000-01-01T00:00:00Z"}}`))
	f.Add([]byte(strings.Replace(string(good), `"/app/server"`, `"\u001b[2J"`, 1)))
	f.Add([]byte(strings.Replace(string(good), `"time": "2026`, `"time": "9999`, 1)))
	f.Fuzz(func(t *testing.T, data []byte) {
		d, err := decodeRecord(aKey, data, written)
		if err != nil {
			if !errors.Is(err, ErrCorrupt) {
				t.Errorf("got %v, want %v", err, ErrCorrupt)
			}
			return
		}
		if d.Name != aKey.Name() || d.Namespace != aKey.Namespace || d.Spec.PodName != aKey.Pod || d.Status.Size < 0 {
			t.Errorf("got %+v", d)
		}
		for path, text := range allTexts(reflect.ValueOf(d.Spec), "spec",
			allTexts(reflect.ValueOf(d.Status), "status", map[string]string{})) {
			if !safetext.IsPrintable(text) || len(text) > maxText {
				t.Errorf("%s is not sanitized: %q", path, text)
			}
		}
		again, err := EncodeRecord(aKey, d)
		if err != nil {
			t.Fatalf("cannot be encoded again: %v", err)
		}
		if back, err := decodeRecord(aKey, again, written); err != nil || !apiequality.Semantic.DeepEqual(back, d) {
			t.Errorf("encoded again, it is another: %v\n%+v\n%+v", err, back, d)
		}
	})
}
