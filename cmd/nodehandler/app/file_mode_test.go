// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/publish/reporting"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/ports"
	"example.io/coredump/test/required"
)

// TestExistingDirectoryIsTakenOver uploads files that pods have written directly into the
// directory, for a script that uploads them. docs/migrate.md describes the flags.
func TestExistingDirectoryIsTakenOver(t *testing.T) {
	for template, file := range map[string]string{
		"core.%e.%p.%t":    "core.server.77.1700000000",
		"core-%e-%t-%p-%s": "core-server-1700000000-77-11",
		"core-%e.%p.%h.%t": "core-server.77.web-0.1700000000",
		"core.%p":          "core.77",
	} {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			d := &dumps{dir: t.TempDir()}
			must(t, os.WriteFile(filepath.Join(d.dir, file), corefiletest.Samples()[0].Core, 0o600))
			url := "file://" + t.TempDir()
			h := startProcess(t, nil, "--store="+url, "--settle=1s", "--core-name-template="+template,
				"--default-namespace=old-dumps", "--default-pod=node-1", "--default-container=unknown", d.dir)
			h.eventually(t, "the file is uploaded", func() bool { return len(d.remaining(t)) == 0 })
			records := storagetest.Dumps(t, openStore(t, url))
			if len(records) != 1 {
				t.Fatalf("%d records", len(records))
			}
			r := records[0]
			p := r.Spec.Process
			if r.Namespace != "old-dumps" || r.Spec.PodName != "node-1" || p.Comm != "server" || p.PID != 77 ||
				template != "core.%p" && p.Time.Unix() != 1700000000 {
				t.Errorf("record %+v", r)
			}
		})
	}
}

// With maxSurge, a new node handler is ready while the old one still uses the directory.
func TestEarlyDirectoryIsWritableWhenTheNodeHandlerIsReady(t *testing.T) {
	required.Root(t, "needs a directory that root owns")
	const early, prepared = fs.ModeDir | 0o755, fs.ModeDir | fs.ModeSticky | 0o777
	for mode, want := range map[string]fs.FileMode{"file": prepared, "none": early} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			container := filepath.Join(dir, "shop/cart/app")
			must(t, errors.Join(os.MkdirAll(container, early), os.Chmod(container, early), os.Chmod(dir, prepared)))
			old, err := dumpdir.OpenRoot(dir)
			must(t, err)
			defer old.Close()
			must(t, old.Lock(t.Context(), func() {}))
			check := filepath.Join(t.TempDir(), "check")
			h := startProcess(t, nil, "--capture="+mode, "--store=file://"+t.TempDir(), "--check-file="+check,
				"--cri-endpoint=unix://"+check+".sock", dir)
			h.eventually(t, "the node handler has started", func() bool { return readCheck(check) == "alive" })
			info, err := os.Stat(container)
			must(t, err)
			if info.Mode() != want {
				t.Errorf("the container's directory has the mode %v, want %v:\n%s", info.Mode(), want, h.output())
			}
		})
	}
}

// The kubelet creates a removed dump directory again with 0755, but does not repeat node-setup.
func TestNodeSetupMakesTheDumpDirectoryWritableAtEachStart(t *testing.T) {
	const created, prepared = fs.ModeDir | 0o755, fs.ModeDir | fs.ModeSticky | 0o777
	for name, test := range map[string]struct {
		mode, variable string
		want           fs.FileMode
	}{
		"nodeSetup":    {"file", "true", prepared},
		"own setup":    {"file", "", created},
		"another mode": {"none", "true", created},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			must(t, os.Chmod(dir, created))
			check := filepath.Join(t.TempDir(), "check")
			h := startProcess(t, []string{"COREDUMP_NODE_SETUP=" + test.variable}, "--capture="+test.mode, "--store=file://"+t.TempDir(),
				"--check-file="+check, "--cri-endpoint=unix://"+check+".sock", dir)
			h.eventually(t, "the node handler has started", func() bool { return readCheck(check) == "alive" })
			info, err := os.Stat(dir)
			must(t, err)
			if info.Mode() != test.want {
				t.Errorf("the dump directory has the mode %v, want %v:\n%s", info.Mode(), test.want, h.output())
			}
		})
	}
}

// smallFileSystem returns the directory of an empty file system with a size such as 2m.
func smallFileSystem(t *testing.T, size string) (dir string) {
	t.Helper()
	required.Root(t, "needs root to mount a file system")
	dir = t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		required.Missing(t, "mounting is not allowed here: "+err.Error())
	}
	t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	return dir
}

// fullFileSystem returns the directory of a file system without a free byte.
func fullFileSystem(t *testing.T) (dir string) {
	t.Helper()
	dir = smallFileSystem(t, "2m")
	if err := os.WriteFile(filepath.Join(dir, "filler"), make([]byte, 4<<20), 0o600); !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("the write of the filler returns %v, want ENOSPC", err)
	}
	return dir
}

func TestDiskThatWasFullBeforeTheStartIsReported(t *testing.T) {
	check := filepath.Join(t.TempDir(), "check")
	h := startProcess(t, nil, "--store=file://"+t.TempDir(), "--check-file="+check, fullFileSystem(t))
	h.eventually(t, "the node handler runs, and reports CoreDumpDiskFull", func() bool {
		return readCheck(check) == "alive" && strings.Contains(h.output(), "CoreDumpDiskFull")
	})
}

func TestLoopThatFillsTheDiskLosesOnlyItsNewCores(t *testing.T) {
	t.Parallel()
	dir, store := smallFileSystem(t, "32m"), t.TempDir()
	must(t, os.WriteFile(filepath.Join(store, "shop"), nil, 0o600)) // each upload of the namespace fails
	const pod = `{"apiVersion": "v1", "kind": "Pod", "spec": {"nodeName": "n1"}, "metadata": {"namespace": "shop", "name": "web-0", "uid": "u"}}`
	kubeconfig := serveObjects(t, map[string]string{
		"/api/v1/namespaces/shop":            `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop", "uid": "shop"}}`,
		"/api/v1/namespaces/shop/pods/web-0": pod,
		"/api/v1/pods":                       `{"apiVersion": "v1", "kind": "PodList", "metadata": {"resourceVersion": "1"}, "items": [` + pod + `]}`,
	}, string(reporting.Suppressed), string(reporting.Captured), string(reporting.StoreUnavailable))
	port, err := ports.Reserve()
	must(t, err)
	h := startProcess(t, nil, "--store=file://"+store, "--min-free=50%", "--kubernetes=required", "--kubeconfig="+kubeconfig,
		"--listen-address=127.0.0.1:"+port, dir)

	// Three large cores fill the disk. Then the pod crashes each time that all its cores wait.
	container := filepath.Join(dir, "shop/web-0/app")
	must(t, os.MkdirAll(container, 0o700))
	var files []string
	crash := func(size int) {
		files = append(files, filepath.Join(container, fmt.Sprint("core.", len(files)+1)))
		must(t, os.WriteFile(files[len(files)-1], corefiletest.Core(size, 1), 0o600))
	}
	for range 3 {
		crash(7 << 20)
	}
	const counted = `suppressed_total{namespace="shop",reason="no-space"} 1` + "\n"
	h.eventually(t, "the node counts a removed core", func() bool {
		metrics := get(port, "/metrics")
		if strings.Contains(metrics, fmt.Sprintf("queue_length %d\n", len(files))) {
			crash(5000)
		}
		return strings.Contains(metrics, counted)
	})
	for i, name := range files {
		if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) != (i == len(files)-1) {
			t.Errorf("Stat of core %d of %d returns %v, want that only the last one is gone", i+1, len(files), err)
		}
	}
}

func TestCoreFileIsUploadedBelowMinFreeWithoutAWarning(t *testing.T) {
	t.Parallel()
	d := &dumps{dir: t.TempDir()}
	d.add(t, 0, 1<<20)
	store := "file://" + t.TempDir()
	h := startProcess(t, nil, "--store="+store, "--min-free=1Ei", d.dir)
	h.eventually(t, "the core is uploaded", func() bool { return len(d.remaining(t)) == 0 })
	must(t, h.terminate(t))
	d.check(t, store)
	if strings.Contains(h.output(), string(reporting.SpoolFull)) {
		t.Errorf("the log has %s, want no such Event:\n%s", reporting.SpoolFull, h.output())
	}
}

func TestContentSelectsTheCoreFiles(t *testing.T) {
	core := corefiletest.Samples()[0].Core
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	_, err := z.Write(core)
	must(t, errors.Join(err, z.Close()))
	flags := [...]string{
		"",
		"--core-name-template=core-%e-%t-%p-%s",
		"--default-namespace=old --default-pod=p --default-container=c",
		"--default-namespace=old --default-pod=p --default-container=c --upload-unidentified",
	}
	// results has the namespace of the dump for each element of flags, or one of these values.
	type results [len(flags)]string
	const stays, aside = "untouched", "quarantined"
	byContent := results{"shop", stays, "shop", "shop"}
	never := results{stays, stays, stays, stays}
	files := map[string]struct {
		content []byte
		want    results
	}{
		"shop/web/app/core":                           {core, byContent},
		"shop/web/app/core.13":                        {core[:len(core)-1], byContent},
		"shop/web/app/coredump.1":                     {core, byContent},
		"shop/web/app/core.shop.sig11.15.1700000000":  {core, byContent},
		"shop/web/app/a/core-!app!shop-16-1700000000": {core, byContent},
		"shop/web/app/core.gz":                        {zipped.Bytes(), byContent},
		"shop/web/app/core-server-1700000000-77-11":   {core, results{"shop", "shop", "shop", "shop"}},
		"shop/web/app/core-text-1700000000-77-11":     {[]byte("text"), results{aside, aside, aside, aside}},
		"shop/web/app/core.yaml":                      {[]byte("text"), never},
		"shop/web/app/core.lock":                      {nil, never},
		"shop/web/app/saved":                          {core, never},
		"shop/web/core":                               {core, never},
		"lost+found/web/app/core":                     {core, never},
		"core.txt":                                    {[]byte("text"), never},
		"core.7":                                      {core, results{stays, stays, stays, "_unknown"}},
		"core-server-1700000000-77-11.gz":             {zipped.Bytes(), results{aside, aside, "old", "_unknown"}},
	}
	for i, args := range flags {
		t.Run(args, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			for name, f := range files {
				must(t, errors.Join(os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o700), os.WriteFile(filepath.Join(dir, name), f.content, 0o600)))
			}
			store := (&url.URL{Scheme: "file", Path: t.TempDir()}).String()
			h := startWithDefaultNames(t, nil, append(strings.Fields(args), "--store="+store, "--settle=10ms", dir)...)
			for name, f := range files {
				h.eventually(t, name+" is handled", func() bool {
					_, err := os.Stat(filepath.Join(dir, name))
					return err != nil || f.want[i] == stays
				})
			}
			must(t, h.terminate(t))
			got := map[string]string{}
			for _, d := range storagetest.Dumps(t, openStore(t, store)) {
				got[d.Spec.Capture.File] = d.Namespace
				if p := d.Spec.Process; p.Comm != "server" || p.PID != 77 || p.SignalName != "SIGSEGV" || d.Status.Truncated != (d.Status.Size < int64(len(core))) {
					t.Errorf("the record is %+v, want the process, the signal and the truncation of the core", d)
				}
			}
			for name, f := range files {
				if content, err := os.ReadFile(filepath.Join(dir, name)); err == nil && bytes.Equal(content, f.content) {
					got[name] += stays
				}
				if result := cmp.Or(got[name], aside); result != f.want[i] {
					t.Errorf("the result for %s is %q, want %q", name, result, f.want[i])
				}
			}
			if args == "" && !strings.Contains(h.output(), "--upload-unidentified") {
				t.Errorf("the log is %s, want the name of the flag for cores of the host", h.output())
			}
		})
	}
}

func TestHeapDumpsAreUploadedOnlyWithTheirFlag(t *testing.T) {
	core := string(corefiletest.Samples()[0].Core)
	heap := "JAVA PROFILE 1.0.2\x00" + string(corefiletest.Core(100_000, 1)) + "\x2c\x00\x00\x00\x00\x00\x00\x00\x00"
	snapshot := `{"snapshot":{"meta":{}},"nodes":[],"strings":["<dummy>"]}`
	gpu := core[:18] + "\xe0\x00" + core[20:200]
	zipped := func(content string) string {
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		_, err := z.Write([]byte(content))
		must(t, errors.Join(err, z.Close()))
		return b.String()
	}
	// stored is the whole dump, or "" if the file stays. A truncated dump has its beginning.
	files := map[string]struct {
		content, stored, format string
		truncated               bool
	}{
		"shop/web/app/whole.hprof":     {heap, heap, "hprof", false},
		"shop/web/app/a/core.hprof":    {heap, heap, "hprof", false},
		"shop/web/app/cut.hprof":       {heap[:2000], heap, "hprof", true},
		"shop/web/app/packed.hprof.gz": {zipped(heap), heap, "hprof", false},
		"shop/web/app/short.hprof.gz":  {zipped(heap[:2000]), heap, "hprof", true},
		"shop/web/app/cut.hprof.gz":    {zipped(heap)[:50_000], heap, "hprof", true},
		"shop/web/app/Heap.1":          {snapshot, snapshot, "heapsnapshot", false},
		"shop/web/app/core.7.gpu":      {gpu, gpu, "file", false},
		"shop/web/app/core.1":          {core, core, "", false},
		"shop/web/app/data.bin":        {content: core},
		"shop/web/app/notes.txt":       {content: "text"},
		"shop/web/app/empty.hprof":     {},
		"shop/web/no-container.hprof":  {content: heap},
		"host.hprof":                   {content: heap},
	}
	for _, enabled := range []bool{false, true} {
		t.Run(fmt.Sprint(enabled), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			var want []string
			for name, f := range files {
				must(t, errors.Join(os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o700), os.WriteFile(filepath.Join(dir, name), []byte(f.content), 0o600)))
				if f.stored != "" && (enabled || !strings.HasPrefix(f.format, "h")) {
					want = append(want, name)
				}
			}
			store := "file://" + t.TempDir()
			h := startWithDefaultNames(t, nil, fmt.Sprint("--upload-heap-dumps=", enabled), "--store="+store, "--settle=10ms", dir)
			exists := func(name string) bool { _, err := os.Stat(filepath.Join(dir, name)); return err == nil }
			h.eventually(t, "the dumps are removed", func() bool { return !slices.ContainsFunc(want, exists) })
			must(t, h.terminate(t))
			bucket := openStore(t, store)
			dumps := storagetest.Dumps(t, bucket)
			for _, d := range dumps {
				f := files[d.Spec.Capture.File]
				r, err := storage.NewDumps(bucket).OpenCore(t.Context(), d)
				must(t, err)
				content, err := io.ReadAll(r)
				must(t, errors.Join(err, r.Close()))
				isCrash := d.Spec.Process.HasGroup() || d.Status.Summary != nil
				matches := len(content) > 0 && strings.HasPrefix(f.stored, string(content)) && (len(content) < len(f.stored)) == f.truncated
				if !matches || string(d.Spec.Capture.Format) != f.format || d.Status.Truncated != f.truncated || isCrash != (f.format == "") {
					t.Errorf("the dump has %d bytes and the record %+v, want the content and format of its file, and no other crash than the core", len(content), d)
				}
			}
			for name := range files {
				if !slices.Contains(want, name) && !exists(name) {
					t.Errorf("%s is gone, want that it stays", name)
				}
			}
			if len(dumps) != len(want) || !strings.Contains(h.output(), "--upload-heap-dumps") {
				t.Errorf("%d dumps are stored, want %q, and the flag in the log:\n%s", len(dumps), want, h.output())
			}
		})
	}
}
