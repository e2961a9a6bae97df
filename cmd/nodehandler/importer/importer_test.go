// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package importer

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/ibmarchive/ibmarchivetest"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/file"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

var must = required.NoError

// importTest is a store of core-dump-handler with three dumps, and an empty store of this project.
type importTest struct {
	dir    string
	source storage.Bucket
	target *storagetest.Faulty
}

func newImportTest(t *testing.T) *importTest {
	i := &importTest{dir: t.TempDir()}
	for _, d := range []ibmarchivetest.Dump{
		{UUID: "a", Namespace: "shop", Pod: "web-0", Containers: []string{"app"}, Time: 1700000000, Core: corefiletest.Core(100_000, 1)},
		{UUID: "b", Namespace: "shop", Pod: "web-1", Containers: []string{"app", "proxy"}, Time: 1700000000, Core: corefiletest.Core(100_000, 2)},
		{UUID: "c", Time: 1700000000, Core: corefiletest.Core(100_000, 3)},
	} {
		i.add(t, d.Name()+".zip", d.Archive())
	}
	target, err := file.Open(t.TempDir(), file.Options{})
	must(t, err)
	i.target = &storagetest.Faulty{Bucket: target}
	i.source, err = file.Open(i.dir, file.Options{})
	must(t, err)
	return i
}

func (i *importTest) add(t *testing.T, name string, data []byte) {
	must(t, os.WriteFile(filepath.Join(i.dir, name), data, 0o444))
}

// run imports the dumps and returns the output.
func (i *importTest) run(t *testing.T, copy bool) (string, error) {
	var out bytes.Buffer
	err := (&importer{source: i.source, dumps: storage.NewDumps(i.target), copy: copy, out: &out}).run(t.Context())
	return out.String(), err
}

// records returns the imported dumps by pod.
func (i *importTest) records(t *testing.T) map[string]*v1alpha1.CoreDump {
	t.Helper()
	records := map[string]*v1alpha1.CoreDump{}
	for _, d := range storagetest.Dumps(t, i.target.Bucket) {
		records[d.Spec.PodName] = d
	}
	return records
}

func TestImportCopiesAllDumpsOnce(t *testing.T) {
	i := newImportTest(t)
	out, err := i.run(t, false)
	must(t, err)
	if n := i.target.Count(storagetest.OpPut); n != 0 || !strings.Contains(out, "Would copy 3 dumps (293.0Ki)") {
		t.Errorf("%d writes without --copy\n%s", n, out)
	}
	out, err = i.run(t, true)
	must(t, err)
	for _, want := range []string{"shop/web-0/app/20231114t221320z-", "97.7Ki, without container", "_unknown/node-1/unknown/", "Copied 3 dumps"} {
		if !strings.Contains(out, want) {
			t.Errorf("output does not contain %q:\n%s", want, out)
		}
	}
	records := i.records(t)
	web := records["web-0"]
	if len(records) != 3 || web == nil {
		t.Fatalf("imported %v", records)
	}
	spec := web.Spec
	if spec.NamespaceUID != "" || spec.Capture.Identity != v1alpha1.IdentityClaimed || !strings.HasPrefix(spec.Capture.File, "a-dump-") {
		t.Errorf("spec %+v", spec)
	}
	if st := web.Status; st.Size != 100_000 || st.Codec != "zst" || st.Truncated || st.Context == nil || len(st.Context.Files) != 6 {
		t.Errorf("status %+v", st)
	}
	if s := web.Status.Summary; s == nil || s.Group == nil {
		t.Errorf("the summary is %+v, want one with a group", s)
	}

	writes := i.target.Count(storagetest.OpPut)
	out, err = i.run(t, true)
	must(t, err)
	if n := i.target.Count(storagetest.OpPut) - writes; n != 0 || !strings.Contains(out, "Copied 0 dumps (0 bytes). 3 are already imported") {
		t.Errorf("%d writes in the second run\n%s", n, out)
	}
}

// TestImportContinuesAfterInterruption interrupts the import at each request to the store.
func TestImportContinuesAfterInterruption(t *testing.T) {
	i := newImportTest(t)
	gone := &storage.Error{Op: "request", Kind: storage.ErrUnavailable}
	for interrupted, n := true, 0; interrupted; n++ {
		requests := 0
		interrupted = false
		i.target.Before = func(storagetest.Op, string) error {
			if requests++; requests > n {
				interrupted = true
				return gone
			}
			return nil
		}
		if _, err := i.run(t, true); (err != nil) != interrupted {
			t.Fatalf("interrupted by request %d: %v", n, err)
		}
	}
	if records := i.records(t); len(records) != 3 {
		t.Errorf("imported %d dumps", len(records))
	}
}

func TestImportContinuesAfterInvalidArchives(t *testing.T) {
	i := newImportTest(t)
	damaged := ibmarchivetest.Dump{UUID: "0", Namespace: "shop", Pod: "web-2", Containers: []string{"app"}, Core: corefiletest.Core(100_000, 4)}
	data := damaged.Archive()
	data[50_000]++
	i.add(t, "0-damaged.zip", data)
	i.add(t, "0-incomplete.zip", data[:1000])
	i.add(t, "0-photos.zip", ibmarchivetest.Archive("photo", ibmarchivetest.File{Suffix: ".jpg"}))
	i.add(t, "notes.txt", nil)
	out, err := i.run(t, true)
	if err == nil || !strings.Contains(out, "Copied 3 dumps (293.0Ki). 0 are already imported, 3 cannot be imported.") || strings.Contains(out, "notes") {
		t.Errorf("import = %v, want an error, 3 copied and 3 invalid archives, and no mention of notes.txt:\n%s", err, out)
	}
	if records := i.records(t); len(records) != 3 || records["web-2"] != nil {
		t.Errorf("imported %d dumps", len(records))
	}
}
