// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
	typedeventsv1 "k8s.io/client-go/kubernetes/typed/events/v1"
	"k8s.io/client-go/tools/events"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/util/safetext"
)

// EventReason is the reason of an Event.
type EventReason string

// Reasons of Events for a pod.
const (
	Captured       EventReason = "CoreDumpCaptured"
	Truncated      EventReason = "CoreDumpTruncated"
	Suppressed     EventReason = coredump.SuppressedReason
	FileRefused    EventReason = coredump.FileRefusedReason
	Crashed        EventReason = "ContainerCrashed"
	CopyFailed     EventReason = "CoreDumpCopyFailed"
	SnapshotFailed EventReason = coredump.SnapshotFailedReason
	InvalidSetting EventReason = coredump.InvalidSettingReason
)

// Reasons of Events for the node. The methods of Reporter describe them.
const (
	HostSettingsChanged EventReason = "CoreDumpHostSettingsChanged"
	HostSettingsRefused EventReason = "CoreDumpHostSettingsRefused"
	RuntimeMissing      EventReason = "CoreDumpRuntimeMissing"
	LogsUnreadable      EventReason = "CoreDumpLogsUnreadable"
	SpoolFull           EventReason = "CoreDumpSpoolFull"
	StoreUnavailable    EventReason = "CoreDumpStoreUnavailable"
	otherHandler        EventReason = "CoreDumpOtherHandler"
	fileQuarantined     EventReason = "CoreDumpFileQuarantined"
	fileIgnored         EventReason = "CoreDumpFileIgnored"
	diskFull            EventReason = "CoreDumpDiskFull"
)

// eventKind contains the action of Events, and their limits for each object: a burst, and then one
// Event per interval.
type eventKind struct {
	action   string
	burst    int
	interval time.Duration
}

// eventKinds contains all Events. client-go joins similar Events to a series, which can stay open
// for 12 minutes. The intervals are longer, so that each Event has current numbers.
var eventKinds = map[EventReason]eventKind{
	Captured:            {"Capture", 5, 10 * time.Minute},
	Truncated:           {"Capture", 2, 15 * time.Minute},
	Suppressed:          {"Suppress", 1, 15 * time.Minute},
	FileRefused:         {"Suppress", 3, 15 * time.Minute},
	Crashed:             {"Record", 2, 15 * time.Minute},
	CopyFailed:          {"Copy", 1, 15 * time.Minute},
	SnapshotFailed:      {"Snapshot", 10, time.Minute},
	InvalidSetting:      {"Configure", 5, time.Hour},
	HostSettingsChanged: {"Configure", 2, 15 * time.Minute},
	HostSettingsRefused: {"Configure", 1, 15 * time.Minute},
	RuntimeMissing:      {"Record", 1, 15 * time.Minute},
	LogsUnreadable:      {"Record", 1, time.Hour},
	SpoolFull:           {"Capture", 1, 15 * time.Minute},
	StoreUnavailable:    {"Store", 1, 15 * time.Minute},
	otherHandler:        {"Configure", 1, 15 * time.Minute},
	fileQuarantined:     {"Quarantine", 1, 15 * time.Minute},
	fileIgnored:         {"Ignore", 1, 15 * time.Minute},
	diskFull:            {"Capture", 1, 15 * time.Minute},
}

const (
	reportingController = "coredump.example.io/nodehandler"
	// maxLimiters is the maximum number of stored limiters. After the eviction of its limiter, an
	// object can have another burst, within the limits of the node.
	maxLimiters = 4096
	// eventsPerSecond and eventsBurst limit the Events of the whole node. client-go sends one at a
	// time, and retries each for two minutes. It drops new Events while its queue of 1,000 is full.
	eventsPerSecond, eventsBurst = 1, 100
)

// NewRecorder returns a recorder that delivers Events until ctx ends. Undelivered Events are lost
// then.
func NewRecorder(ctx context.Context, client typedeventsv1.EventsV1Interface) (events.EventRecorder, error) {
	b := events.NewBroadcaster(&countingSink{events.EventSinkImpl{Interface: client}})
	if err := b.StartRecordingToSinkWithContext(ctx); err != nil {
		return nil, fmt.Errorf("start recording events: %w", err)
	}
	context.AfterFunc(ctx, b.Shutdown)
	return b.NewRecorder(scheme.Scheme, reportingController), nil
}

// countingSink counts the requests to kube-apiserver.
type countingSink struct{ events.EventSinkImpl }

func (s *countingSink) Create(ctx context.Context, e *eventsv1.Event) (*eventsv1.Event, error) {
	created, err := s.EventSinkImpl.Create(ctx, e)
	return created, countRequest(e, err)
}

func (s *countingSink) Patch(ctx context.Context, e *eventsv1.Event, data []byte) (*eventsv1.Event, error) {
	patched, err := s.EventSinkImpl.Patch(ctx, e, data)
	return patched, countRequest(e, err)
}

func countRequest(e *eventsv1.Event, err error) error {
	result := "sent"
	if err != nil {
		result = "failed"
	}
	eventsTotal.WithLabelValues(e.Reason, result).Inc()
	return err
}

// podReference returns a reference to the container, or nil if it is unknown. It contains the UID
// that the kubelet uses, for which kubectl describe searches Events. That of a static pod differs
// from the UID in the API.
func podReference(c identity.Container) *corev1.ObjectReference {
	if !c.Verified {
		return nil
	}
	return claimedPodReference(c)
}

// claimedPodReference is like podReference for a container that only the path of a file names.
func claimedPodReference(c identity.Container) *corev1.ObjectReference {
	ref := &corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: c.Namespace, Name: c.Pod, UID: types.UID(cmp.Or(c.StaticUID, c.PodUID))}
	if c.Container != "" {
		ref.FieldPath = "spec.containers{" + safetext.Line(c.Container, 63) + "}"
	}
	return ref
}

// dumpReference returns a reference to the CoreDump, or nil if there is none. client-go does not
// join Events with different related objects to a series.
func dumpReference(c *publish.Crash) runtime.Object {
	if c.Name() == "" {
		return nil
	}
	return &corev1.ObjectReference{APIVersion: v1alpha1.SchemeGroupVersion.String(), Kind: "CoreDump", Namespace: c.Container.Namespace, Name: c.Name()}
}

// emit records an Event of type Warning for the object. It returns false if the object is nil or
// has reached a limit.
func (r *Reporter) emit(object *corev1.ObjectReference, related runtime.Object, reason EventReason, note string) bool {
	return r.emitIn(ordinary, object, related, reason, note)
}

// emitIn is like emit, with the limits of a class.
func (r *Reporter) emitIn(class eventClass, object *corev1.ObjectReference, related runtime.Object, reason EventReason, note string) bool {
	if object == nil {
		return false
	}
	allowed := r.allow(object, reason, class)
	if r.recorder != nil {
		if allowed {
			r.recorder.Eventf(object, related, corev1.EventTypeWarning, string(reason), eventKinds[reason].action, "%s", safetext.Line(note, maxNote))
		} else {
			eventsTotal.WithLabelValues(string(reason), "dropped").Inc()
		}
	}
	return allowed
}

// eventClass separates the limits of Events with the same reason. Rotated logs then cannot hide a
// crash report, and no file named in collect-files can hide a core or a heap dump.
type eventClass int

const (
	ordinary eventClass = iota
	namedFile
	spareFile // a named file with spool.Collected.Spare
)

func classOf(c *publish.Crash) eventClass {
	switch from := c.Meta.Collected; {
	case from == nil || from.Format != string(v1alpha1.FormatFile):
		return ordinary
	case from.Spare:
		return spareFile
	}
	return namedFile
}

// limitKey identifies a limiter. An object has one for each reason and class.
type limitKey struct {
	object types.UID
	reason EventReason
	class  eventClass
}

func (r *Reporter) allow(object *corev1.ObjectReference, reason EventReason, class eventClass) bool {
	uid := object.UID
	if uid == "" {
		uid = types.UID(object.Namespace + "/" + object.Name)
	}
	key := limitKey{uid, reason, class}
	l, known := r.limits.Get(key)
	if !known {
		l = rate.NewLimiter(rate.Every(eventKinds[reason].interval), eventKinds[reason].burst)
		r.limits.Add(key, l)
	}
	return l.(*rate.Limiter).Allow() && r.nodeLimit.Allow()
}
