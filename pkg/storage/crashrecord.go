// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"
	"k8s.io/apimachinery/pkg/types"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/safetext"
)

// EncodeCrash returns the JSON of the record of a crash. It sets the kind and all metadata except
// the labels from the key, and sanitizes all strings.
func EncodeCrash(k CrashKey, c *v1alpha1.PodCrash) ([]byte, error) {
	c = c.DeepCopy()
	if err := checkCrash(k, c); err != nil {
		return nil, err
	}
	identifyCrash(k, c)
	data, err := json.Marshal(c)
	if err == nil && len(data) > MaxRecordSize {
		err = fmt.Errorf("%w crash: it has %d bytes as JSON, but at most %d are allowed", ErrInvalid, len(data), MaxRecordSize)
	}
	return data, err
}

// DecodeCrash parses the record of k, which was written at modified. It returns ErrCorrupt if the
// record is invalid. A record can be forged, so its metadata comes from the key.
func DecodeCrash(k CrashKey, data []byte, modified time.Time) (*v1alpha1.PodCrash, error) {
	if len(data) > MaxRecordSize {
		return nil, errRecordTooLarge(int64(len(data)))
	}
	c := &v1alpha1.PodCrash{}
	if err := json.Unmarshal(data, c); err != nil {
		return nil, fmt.Errorf("%w: %s", ErrCorrupt, safetext.Line(err.Error(), 200))
	}
	if c.TypeMeta != typeMeta("PodCrash") {
		return nil, fmt.Errorf("%w: record has kind %.40q in %.40q: must be PodCrash in %s", ErrCorrupt, c.Kind, c.APIVersion,
			v1alpha1.SchemeGroupVersion)
	}
	if err := checkCrash(k, c); err != nil {
		return nil, fmt.Errorf("%w: %v", ErrCorrupt, err)
	}
	identifyCrash(k, c)
	c.ResourceVersion = resourceVersion(modified)
	return c, nil
}

// decodeListedCrash parses a record that Crashes.Records has yielded, which means that there is no
// dump.
func decodeListedCrash(obj Object, data []byte) (*v1alpha1.PodCrash, error) {
	k, core, _ := ParseCrashKey(obj.Key)
	c, err := DecodeCrash(k, data, obj.LastModified)
	if err != nil {
		return nil, err
	}
	if core {
		c.ResourceVersion = laterVersion(c.ResourceVersion, coreVersionOffset)
	}
	if c.Status.Core.State == v1alpha1.CoreStored {
		c.Status.Core.State = v1alpha1.CoreMissing
		c.Status.Core.Reason = "deleted"
		c.Status.Core.Message = "the dump was deleted"
	}
	return c, nil
}

// crashUID returns the UID of the crash that the dump belongs to.
func crashUID(dump Key) types.UID {
	return types.UID(uuid.NewSHA1(uidSpace, []byte("podcrashes/"+dump.Record())).String())
}

// identifyCrash is like identify.
func identifyCrash(k CrashKey, c *v1alpha1.PodCrash) {
	dump := Key{Namespace: k.Namespace, Pod: c.Spec.PodName, Container: c.Spec.ContainerName, ID: k.ID}
	c.TypeMeta = typeMeta("PodCrash")
	c.ObjectMeta = objectMeta(dump, c.Labels)
	c.UID = crashUID(dump)
	if k.Namespace == UnknownNamespace {
		c.Spec.Capture.Identity = v1alpha1.IdentityUnknown
	}
	if c.Spec.Process.Time.IsZero() {
		c.Spec.Process.Time = c.CreationTimestamp
	}
	limitLists(c.Status.Summary)
	if r := c.Status.Repeats; r != nil {
		r.Times = r.Times[:min(len(r.Times), v1alpha1.MaxRepeatTimes)]
	}
	dropInvalidMemory(&c.Spec.Process)
	safetext.Fields(&c.Spec, maxText)
	safetext.Fields(&c.Status, maxText)
}

// checkCrash returns an error if the record does not match k or contradicts itself.
func checkCrash(k CrashKey, c *v1alpha1.PodCrash) error {
	if err := k.Validate(); err != nil {
		return err
	}
	core := &c.Status.Core
	switch {
	case !ValidPod(c.Spec.PodName) || !ValidContainer(c.Spec.ContainerName):
		return fmt.Errorf("%w pod %.80q, container %.80q", ErrInvalid, c.Spec.PodName, c.Spec.ContainerName)
	case k.Namespace != UnknownNamespace && k.PodHash != HashPod(c.Spec.PodName):
		return fmt.Errorf("%w pod %.80q: its hash must be %s", ErrInvalid, c.Spec.PodName, k.PodHash)
	case k.Namespace != UnknownNamespace && c.Spec.NamespaceUID != k.Owner:
		return fmt.Errorf("%w namespace UID %.80q: must be %q", ErrInvalid, c.Spec.NamespaceUID, k.Owner)
	case core.State != v1alpha1.CorePending && core.State != v1alpha1.CoreStored && core.State != v1alpha1.CoreMissing:
		return fmt.Errorf("%w state %.40q: must be %s, %s or %s", ErrInvalid, core.State,
			v1alpha1.CorePending, v1alpha1.CoreStored, v1alpha1.CoreMissing)
	case !validSize(core.Size):
		return fmt.Errorf("%w size %d: must be from 0 to %d", ErrInvalid, core.Size, int64(MaxSize))
	case c.Status.Repeats != nil && c.Status.Repeats.Count < 0:
		return fmt.Errorf("%w number of repeats %d: must not be negative", ErrInvalid, c.Status.Repeats.Count)
	}
	return checkExit(c)
}

// checkExit returns an error if the record of a container that ended without a core contradicts
// itself.
func checkExit(c *v1alpha1.PodCrash) error {
	switch p := &c.Spec.Process; {
	case p.Exit == nil:
	case c.Status.Core.State != v1alpha1.CoreMissing:
		return fmt.Errorf("%w state %s of an exit: must be %s", ErrInvalid, c.Status.Core.State, v1alpha1.CoreMissing)
	case p.Signal != 0 || p.SignalName != "" || !p.HasGroup():
		return fmt.Errorf("%w exit: must have no signal, and must not be a snapshot, an echo or a stop", ErrInvalid)
	case p.Exit.MemoryLimit < 0:
		return fmt.Errorf("%w memory limit %d: must not be negative", ErrInvalid, p.Exit.MemoryLimit)
	case p.Exit.Memory != nil:
		return checkMemory(p.Exit.Memory)
	}
	return nil
}

// checkMemory returns an error if the lists of m are too long, or a sample is impossible.
func checkMemory(m *v1alpha1.MemoryUsage) error {
	if len(m.Samples) > v1alpha1.MaxMemorySamples || !validHeap(m.Heap) || !validHeap(m.OtherHeap) || !validHeap(m.EarlierHeap) {
		return fmt.Errorf("%w memory: must have at most %d samples, %d functions and %d variables",
			ErrInvalid, v1alpha1.MaxMemorySamples, v1alpha1.MaxHeapFunctions, v1alpha1.MaxHeapVariables)
	}
	older := int64(math.MaxInt64 / time.Millisecond)
	for _, s := range m.Samples {
		if !validSize(s.Anonymous) || !validSize(s.Shared) || s.MillisecondsBeforeExit < 0 || s.MillisecondsBeforeExit > older {
			return fmt.Errorf("%w memory sample %+v: must have sizes from 0 to %d, and lie between the previous one and the exit", ErrInvalid, s, int64(MaxSize))
		}
		older = s.MillisecondsBeforeExit
	}
	return nil
}

// validHeap reports whether the lists of h are within their limits. h can be nil.
func validHeap(h *v1alpha1.HeapProfile) bool {
	if h == nil {
		return true
	}
	fewVariables := h.Python == nil || len(h.Python.Variables) <= v1alpha1.MaxHeapVariables
	invalid := func(t v1alpha1.HeapThread) bool { return len(t.Frames) == 0 || len(t.Frames) > v1alpha1.MaxHeapFrames }
	validThreads := len(h.Threads) <= v1alpha1.MaxHeapThreads && !slices.ContainsFunc(h.Threads, invalid)
	fewHolders := h.JavaDump == nil || len(h.JavaDump.Variables) <= v1alpha1.MaxHeapVariables
	return fewVariables && fewHolders && validThreads && max(len(h.Functions), len(h.Goroutines)) <= v1alpha1.MaxHeapFunctions
}

// ResourceVersion returns the resource version of the record in the object.
func (o Object) ResourceVersion() string { return resourceVersion(o.LastModified) }

// resourceVersion returns the version of a record that was written at modified. Records are
// immutable, so the time of the write can serve as the version. The API machinery requires a
// positive decimal number.
func resourceVersion(modified time.Time) string {
	return strconv.FormatInt(max(modified.UnixNano(), 1), 10)
}

// A crash is read from its first record, then from its dump, and then from the record of its core.
// Stores report whole seconds, so all three can have the same time. These offsets, in nanoseconds,
// keep the versions of the crash apart.
const (
	dumpVersionOffset = 1
	coreVersionOffset = 2
	// IncompleteVersionOffset marks the version of an event from which a watch cannot resume.
	IncompleteVersionOffset = 100
	// VersionUnit exceeds each sum of these offsets, so a division by it removes them.
	VersionUnit = 1000
)

// laterVersion adds an offset to a result of resourceVersion.
func laterVersion(version string, offset int64) string {
	n, _ := strconv.ParseInt(version, 10, 64) // 0 for a PartialRecord
	return strconv.FormatInt(n+offset, 10)
}
