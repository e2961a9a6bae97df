// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/ktesting"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/pkg/storage/drivers/file"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// testTimeout is the maximum time to wait for an expected result.
const testTimeout = 2 * time.Minute

// fakeDump is a dump in memory.
type fakeDump struct {
	namespace string // only for the turns
	pod       string
	data      []byte
	codec     storage.Codec
	promised  int64
	openErr   error
	context   func(context.Context) ([]contextarchive.File, error)
	identify  func(context.Context, *v1alpha1.CoreDump) error // optional
	findHeap  func(context.Context) *v1alpha1.CrashSummary
	process   v1alpha1.Process

	mu          sync.Mutex
	changed     bool // as seen by Unchanged and Remove
	gone        bool
	removeErr   error
	quarantined QuarantineReason
	opens       atomic.Int32
}

func (d *fakeDump) ID() string        { return d.Path() }
func (d *fakeDump) Namespace() string { return d.namespace }
func (*fakeDump) Release()            {}
func (d *fakeDump) Path() string      { return "ns/" + d.pod + "/c/core" }

func (d *fakeDump) Open() (*Opened, error) {
	d.opens.Add(1)
	if d.openErr != nil {
		return nil, d.openErr
	}
	crash := time.Unix(1_700_000_000, 0)
	rec := &v1alpha1.CoreDump{Namespace: "ns"}
	rec.Spec.PodName = d.pod
	rec.Spec.ContainerName = "c"
	rec.Spec.Process = d.process
	rec.Spec.Process.Time = metav1.NewTime(crash)
	rec.Status.PromisedSize = d.promised
	core := Core{Record: rec, ID: storage.NewID(crash, d.pod), Codec: d.codec, Size: int64(len(d.data))}
	file := &fakeFile{Reader: bytes.NewReader(d.data), d: d}
	return &Opened{
		Core: core, File: file, ReaderAt: file,
		Identify: d.identify, Context: d.context, FindHeap: d.findHeap, Quarantine: file.Quarantine,
	}, nil
}

type fakeFile struct {
	*bytes.Reader
	d *fakeDump
}

func (f *fakeFile) Close() error { return nil }

// Read hides bytes.Reader.WriteTo, which files do not have.
func (f *fakeFile) Read(p []byte) (int, error) {
	n, err := f.Reader.Read(p)
	if err == io.EOF {
		err = cmp.Or(f.unchanged(), err)
	}
	return n, err
}

func (f *fakeFile) unchanged() error {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if f.d.changed {
		return ErrChanged
	}
	return nil
}

func (f *fakeFile) Remove() error {
	if err := f.unchanged(); err != nil {
		return err
	}
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if err := f.d.removeErr; err != nil {
		f.d.removeErr = nil
		return err
	}
	f.d.gone = true
	return nil
}

func (f *fakeFile) Quarantine(reason QuarantineReason, _ string) error {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	f.d.quarantined = reason
	return nil
}

func (d *fakeDump) removed() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.gone
}

// newDump returns a dump of a small core. Dumps of different pods have different cores.
func newDump(pod string) *fakeDump {
	return &fakeDump{pod: pod, data: corefiletest.Core(5000, uint64(len(pod)))}
}

// testPool is a running pool with a bucket that can fail.
type testPool struct {
	*Pool
	bucket *storagetest.Faulty
	log    ktesting.Buffer
	stop   func()
}

func start(t *testing.T, change func(*Options, *storagetest.Faulty)) *testPool {
	t.Helper()
	dir, err := file.Open(required.MemoryDir(t), file.Options{})
	if err != nil {
		t.Fatal(err)
	}
	logger := ktesting.NewLogger(t, ktesting.NewConfig(ktesting.BufferLogs(true)))
	r := &testPool{bucket: &storagetest.Faulty{Bucket: dir}, log: logger.GetSink().(ktesting.Underlier).GetBuffer()}
	opts := Options{Workers: 2, Codec: storage.CodecZstd, CompressionWorkers: 1, MaxSize: 1 << 30, MaxBackoff: 5 * time.Millisecond}
	if change != nil {
		change(&opts, r.bucket)
	}
	r.Pool = New(storage.NewDumps(r.bucket), opts)
	ctx, cancel := context.WithCancel(klog.NewContext(t.Context(), logger))
	done := make(chan error)
	go func() { done <- r.Run(ctx) }()
	r.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(r.stop)
	return r
}

// putBucket is a Bucket with another method Put.
type putBucket struct {
	storage.Bucket
	put func(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error)
}

func (b putBucket) Put(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
	return b.put(ctx, key, r, opts)
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(testTimeout); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timeout while waiting until %s", what)
		}
	}
}

func (r *testPool) empty() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.waiting) == 0
}

// stored returns the records in the bucket by pod, and compares each core with its checksum.
func (r *testPool) stored(t *testing.T) map[string]*v1alpha1.CoreDump {
	t.Helper()
	records := map[string]*v1alpha1.CoreDump{}
	for _, d := range storagetest.Dumps(t, r.bucket.Bucket) {
		records[d.Spec.PodName] = d
	}
	return records
}

func (r *testPool) leftovers(t *testing.T) (n int) {
	t.Helper()
	for _, err := range r.bucket.Bucket.Uploads(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		n++
	}
	return n
}

func gz(data []byte) []byte {
	var b bytes.Buffer
	z, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	_, _ = z.Write(data)
	_ = z.Close()
	return b.Bytes()
}

func zst(data []byte) []byte {
	z, _ := zstd.NewWriter(nil)
	return z.EncodeAll(data, nil)
}
