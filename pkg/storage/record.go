// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage/recordcache"
	"example.io/coredump/pkg/util/safetext"
)

// MaxRecordSize limits a record in bytes. A record normally has a few KiB.
const MaxRecordSize = 1 << 20

// uidSpace is the namespace of the UIDs of CoreDumps (RFC 9562, version 5). A UID is derived from
// the key.
var uidSpace = uuid.MustParse("6f0a5bd0-5f0c-4d5a-9d5e-3f6d7c1b2a90")

// MaxSize limits the sizes in a record, in bytes. No store supports such large objects, and the sum
// of many sizes does not overflow.
const MaxSize = 1 << 50

// EncodeRecord returns the JSON of a record. It sets the kind and all metadata except the labels
// from the key, and sanitizes all strings.
func EncodeRecord(k Key, d *v1alpha1.CoreDump) ([]byte, error) {
	d = d.DeepCopy()
	identify(k, d)
	if err := checkRecord(k, d); err != nil {
		return nil, err
	}
	data, err := json.MarshalIndent(d, "", "  ")
	if err == nil && len(data) > MaxRecordSize {
		err = fmt.Errorf("%w metadata of the dump: it has %d bytes as JSON, but at most %d are allowed", ErrInvalid,
			len(data), MaxRecordSize)
	}
	return data, err
}

// decodeRecord parses the record of k, which was last written at modified. It returns ErrCorrupt if
// the record is invalid. Because anyone who can write to the bucket can forge a record,
// decodeRecord derives the metadata from the key and sanitizes all strings.
func decodeRecord(k Key, data []byte, modified time.Time) (*v1alpha1.CoreDump, error) {
	if len(data) > MaxRecordSize {
		return nil, errRecordTooLarge(int64(len(data)))
	}
	d := &v1alpha1.CoreDump{}
	if err := json.Unmarshal(data, d); err != nil {
		return nil, fmt.Errorf("%w: %s", ErrCorrupt, safetext.Line(err.Error(), 200))
	}
	if err := checkRecord(k, d); err != nil {
		return nil, fmt.Errorf("%w: %v", ErrCorrupt, err)
	}
	identify(k, d)
	d.ResourceVersion = resourceVersion(modified)
	return d, nil
}

// decodeListed is like decodeRecord for an object that a list has found.
func decodeListed(obj Object, data []byte) (*v1alpha1.CoreDump, error) {
	k, _ := ParseKey(obj.Key)
	return decodeRecord(k, data, obj.LastModified)
}

// PartialRecord returns a record with only the fields that can be derived from the key.
func PartialRecord(k Key) *v1alpha1.CoreDump {
	d := &v1alpha1.CoreDump{}
	d.Spec.PodName = k.Pod
	d.Spec.ContainerName = k.Container
	identify(k, d)
	return d
}

// identify replaces the metadata of d except the labels by values derived from the key, and
// sanitizes all strings. Forged owner references, finalizers or deletion times could affect other
// objects.
func identify(k Key, d *v1alpha1.CoreDump) {
	d.TypeMeta = typeMeta("CoreDump")
	d.ObjectMeta = objectMeta(k, d.Labels)
	if k.Unidentified() {
		d.Spec.Capture.Identity = v1alpha1.IdentityUnknown
	}
	if d.Spec.Process.Time.IsZero() {
		d.Spec.Process.Time = d.CreationTimestamp
	}
	limitLists(d.Status.Summary)
	dropInvalidMemory(&d.Spec.Process)
	safetext.Fields(&d.Spec, maxText)
	safetext.Fields(&d.Status, maxText)
}

func errRecordTooLarge(size int64) error {
	return fmt.Errorf("%w: the metadata has %d bytes, but at most %d are allowed", ErrCorrupt, size, MaxRecordSize)
}

func typeMeta(kind string) metav1.TypeMeta {
	return metav1.TypeMeta{APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: kind}
}

// objectMeta returns the metadata of the dump.
func objectMeta(k Key, labels map[string]string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Name: k.Name(), Namespace: k.Namespace,
		UID:               types.UID(uuid.NewSHA1(uidSpace, []byte(k.Record())).String()),
		CreationTimestamp: metav1.Time{Time: k.Time().Local()},
		Labels:            cleanLabels(labels),
	}
}

// checkRecord returns an error if the record does not match k or contradicts itself.
func checkRecord(k Key, d *v1alpha1.CoreDump) error {
	if err := k.Validate(); err != nil {
		return err
	}
	switch {
	case d.TypeMeta != typeMeta("CoreDump"):
		return fmt.Errorf("record has kind %.40q in %.40q: must be CoreDump in %s", d.Kind, d.APIVersion,
			v1alpha1.SchemeGroupVersion)
	case d.Namespace != k.Namespace || d.Name != k.Name():
		return fmt.Errorf("record has name %.80q in namespace %.80q: must be %q in %q", d.Name, d.Namespace, k.Name(),
			k.Namespace)
	case d.Spec.PodName != k.Pod || d.Spec.ContainerName != k.Container:
		return fmt.Errorf("record has pod %.80q, container %.80q: must be %q, %q", d.Spec.PodName,
			d.Spec.ContainerName, k.Pod, k.Container)
	case !k.Unidentified() && d.Spec.Capture.Identity == v1alpha1.IdentityUnknown:
		return fmt.Errorf("record of an unidentified dump is in namespace %q: must be in %q", k.Namespace, UnknownNamespace)
	case !validSize(d.Status.Size) || !validSize(d.Status.StoredSize) || !validSize(d.Status.PromisedSize):
		return fmt.Errorf("record has size %d, storedSize %d, promisedSize %d: each must be from 0 to %d", d.Status.Size, d.Status.StoredSize,
			d.Status.PromisedSize, int64(MaxSize))
	case !Codec(d.Status.Codec).valid():
		return fmt.Errorf("record has codec %.20q: must be %q, %q or none", d.Status.Codec, CodecZstd, CodecGzip)
	case !validSHA256(d.Status.SHA256):
		return fmt.Errorf("record has sha256 %.80q: must be 64 hex digits in lower case", d.Status.SHA256)
	}
	return checkContext(d.Status.Context)
}

func validSHA256(s string) bool {
	sum, err := hex.DecodeString(s)
	return err == nil && len(sum) == sha256.Size && s == hex.EncodeToString(sum)
}

func validSize(n int64) bool { return 0 <= n && n <= MaxSize }

// records reads the records of one type through a cache. It is safe for concurrent use.
type records[T any] struct {
	bucket Bucket
	cache  *recordcache.Cache
	reads  *reads
	// decode parses the data of an object. It returns ErrCorrupt if the record is invalid.
	decode func(obj Object, data []byte) (*T, error)
	// program returns the path of the program that crashed.
	program func(*T) string
}

// cached returns a record from the cache, or nil.
func (r *records[T]) cached(obj Object) *T {
	rec := new(T)
	if !r.cache.Get(recordcache.Key{Key: obj.Key, ETag: obj.ETag}, rec) {
		return nil
	}
	return rec
}

// record returns the record of a known object from the cache or from the bucket. It waits for
// another caller that already reads the same record, because that adds it to the cache. The record
// is shared, so callers must not change it.
func (r *records[T]) record(ctx context.Context, obj Object) (*T, error) {
	key := recordcache.Key{Key: obj.Key, ETag: obj.ETag}
	done := make(chan struct{})
	if other, reading := r.reads.pending.LoadOrStore(key, done); reading {
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	} else {
		defer close(done)
		defer r.reads.pending.Delete(key)
	}
	if rec := r.cached(obj); rec != nil {
		return rec, nil
	}
	return r.read(ctx, obj)
}

// current reads the current record of an object, and also returns the current object. obj is the
// last known one; if the record has been rewritten, current reads the new one. It returns
// ErrNotFound only if the record has been deleted.
func (r *records[T]) current(ctx context.Context, obj Object) (*T, Object, error) {
	key := obj.Key
	rec, err := r.record(ctx, obj)
	if errors.Is(err, ErrChanged) {
		if obj, err = r.bucket.Stat(ctx, key); err == nil {
			rec, err = r.record(ctx, obj)
		}
	}
	return rec, obj, r.confirmDeleted(ctx, key, err)
}

var errOnlyListed = errors.New("the store lists the object but does not return it")

// confirmDeleted verifies an ErrNotFound of a request for key, because stores and proxies also
// return "not found" for a missing bucket. If the bucket cannot be listed, or still lists the
// object, confirmDeleted returns another error. Otherwise it returns err.
func (r *records[T]) confirmDeleted(ctx context.Context, key string, err error) error {
	if !errors.Is(err, ErrNotFound) {
		return err
	}
	for obj, listErr := range r.bucket.List(ctx, key, "") {
		if listErr != nil {
			return ListError(listErr)
		}
		if obj.Key == key {
			return &Error{Op: "read", Key: key, Kind: ErrUnavailable, Err: errOnlyListed}
		}
		break
	}
	return err
}

func (r *records[T]) read(ctx context.Context, obj Object) (*T, error) {
	if obj.Size > MaxRecordSize {
		return nil, &Error{Op: "read", Key: obj.Key, Err: errRecordTooLarge(obj.Size)}
	}
	end, err := r.reads.begin(ctx, obj.Key)
	if err != nil {
		return nil, err
	}
	defer end()
	data, err := ReadObject(ctx, r.bucket, obj.Key, obj.ETag, MaxRecordSize+1)
	if err != nil {
		return nil, err
	}
	rec, err := r.decode(obj, data)
	if err != nil {
		return nil, &Error{Op: "read", Key: obj.Key, Err: err}
	}
	r.cache.Add(recordcache.Key{Key: obj.Key, ETag: obj.ETag}, r.program(rec), rec)
	return rec, nil
}
