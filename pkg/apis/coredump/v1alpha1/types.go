// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// +genclient
// +genclient:onlyVerbs=get,list,watch
// +genclient:method=Presign,verb=create,subresource=presign,input=PresignedURL,result=PresignedURL
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// CoreDump describes a core dump of a process in a container. It is created when the dump has been
// stored, and is immutable. Its name is <pod>.<container>.<id>. It has the labels of the pod, and
// its creation time is the time of the crash. Use the subresource dump to download the core. The ID
// is <yyyymmdd>t<hhmmss>z-<10 hex digits>: the time of the crash in UTC, and a hash.
//
// Dumps, crashes and groups have the annotations argocd.argoproj.io/compare-options and
// argocd.argoproj.io/sync-options, so that Argo CD neither compares nor prunes them.
type CoreDump struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec describes the crashed process, its pod, and the capture of the dump.
	Spec CoreDumpSpec `json:"spec"`
	// status describes the stored core.
	// +optional
	Status CoreDumpStatus `json:"status,omitempty"`
}

// CoreDumpSpec describes the crashed process, its pod, and the capture of the dump.
type CoreDumpSpec struct {
	// podName is the name of the pod in which the process ran.
	PodName string `json:"podName"`
	// podUID is the UID of the pod. It is empty if it is unknown. Several pods can have the same
	// name, but not the same UID.
	// +optional
	PodUID string `json:"podUID,omitempty"`
	// podStartTime is the time at which the kubelet accepted the pod. It is not set if it is
	// unknown.
	// +optional
	PodStartTime *metav1.Time `json:"podStartTime,omitempty"`
	// namespaceUID is the UID of the namespace at the time of the crash. It is empty if it is
	// unknown. Users of the namespace see the dump only while the namespace has this UID.
	// +optional
	NamespaceUID string `json:"namespaceUID,omitempty"`
	// containerName is the name of the container in the pod.
	ContainerName string `json:"containerName"`
	// containerID is the ID of the container in the container runtime, for example
	// containerd://3f1c….
	// +optional
	ContainerID string `json:"containerID,omitempty"`
	// image is the container image in the spec of the pod.
	// +optional
	Image string `json:"image,omitempty"`
	// imageID is the image that the container runtime used, with its digest.
	// +optional
	ImageID string `json:"imageID,omitempty"`
	// nodeName is the name of the node on which the process ran.
	// +optional
	NodeName string `json:"nodeName,omitempty"`
	// clusterName is the configured name of the cluster. It distinguishes clusters that share a
	// bucket.
	// +optional
	ClusterName string `json:"clusterName,omitempty"`
	// clusterUID is the UID of the namespace kube-system of the cluster in which the process ran.
	// It is empty if it is unknown. Unlike clusterName, it identifies the cluster.
	// +optional
	ClusterUID string `json:"clusterUID,omitempty"`
	// owner is the controller of the pod, for example its ReplicaSet.
	// +optional
	Owner *OwnerReference `json:"owner,omitempty"`
	// workloadName is the name that all runs of a workload share, if the owner or the pod has
	// another name in each run. For example, it is nightly for Jobs with the generateName nightly-.
	// +optional
	WorkloadName string `json:"workloadName,omitempty"`
	// javaHeapLimit is the value of -Xmx in the spec of the container in bytes, or 0 if it is
	// unknown. It is from the arguments of java, or from a variable that Java itself reads, such as
	// JAVA_TOOL_OPTIONS. Older records lack it.
	// +optional
	JavaHeapLimit int64 `json:"javaHeapLimit,omitempty"`
	// javaHeapLimitUncertain is true if options that the spec does not show can override
	// javaHeapLimit, such as those of a script, a ConfigMap or the entrypoint of the image.
	// +optional
	JavaHeapLimitUncertain bool `json:"javaHeapLimitUncertain,omitempty"`

	// process describes the crashed process.
	// +optional
	Process Process `json:"process,omitempty"`
	// capture describes how the dump was captured.
	// +optional
	Capture Capture `json:"capture,omitempty"`
}

// OwnerReference identifies the controller of a pod.
type OwnerReference struct {
	// apiVersion is the API version of the owner.
	APIVersion string `json:"apiVersion"`
	// kind is the kind of the owner.
	Kind string `json:"kind"`
	// name is the name of the owner.
	Name string `json:"name"`
	// uid is the UID of the owner.
	// +optional
	UID string `json:"uid,omitempty"`
}

// Process describes the crashed process. The process can choose its names, so do not trust them.
// They contain only printable ASCII.
type Process struct {
	// executable is the path of the program, or its file name if the path is unknown.
	// +optional
	Executable string `json:"executable,omitempty"`
	// comm is the name of the crashing thread, at most 15 bytes.
	// +optional
	Comm string `json:"comm,omitempty"`
	// pid is the process ID in the PID namespace of the container, as in the core.
	// +optional
	PID int64 `json:"pid,omitempty"`
	// hostPID is the process ID on the node.
	// +optional
	HostPID int64 `json:"hostPID,omitempty"`
	// uid is the real user ID on the node. It is not set if it is unknown.
	// +optional
	UID *int64 `json:"uid,omitempty"`
	// signal is the number of the signal that ended the process, or 0 if it is unknown.
	// +optional
	Signal int32 `json:"signal,omitempty"`
	// signalName is the name of the signal, for example SIGSEGV.
	// +optional
	SignalName string `json:"signalName,omitempty"`
	// time is the time of the crash.
	Time metav1.Time `json:"time"`
	// snapshot is true if the process did not crash. The core is then a copy of its memory, and the
	// process continued. It is also true for a heap dump, and for a core from a volume if the node
	// captures the cores of the kernel. A crash of that process has its own record.
	// +optional
	Snapshot bool `json:"snapshot,omitempty"`
	// echo is true if the process only repeated the signal that had ended its child, as launchers
	// such as npm do. The crash of the child has its own record. The signal follows within 10
	// seconds, and the stack shows kill or raise, but neither abort nor a signal handler. Echoes
	// are not recognized in mode file, or while the node handler is stopped. The dump of an echo is
	// kept only while at most half of the hourly limits is used, and gc removes it before that of
	// the child.
	// +optional
	Echo bool `json:"echo,omitempty"`
	// stopped is true if SIGQUIT or the container's stop signal ended the process while the kubelet
	// was stopping the container, for example because its pod is deleted or gets a new image. A
	// restart after a failed probe counts as a crash.
	// +optional
	Stopped bool `json:"stopped,omitempty"`
	// manual is true if a user has started the process with kubectl exec or kubectl debug, so that
	// it does not belong to the workload. It is false where the node cannot be sure of that.
	// +optional
	Manual bool `json:"manual,omitempty"`
	// entered is true if a probe, a hook or kubectl exec has started the crashed process. With
	// repeats, it is true only if that holds for all of them. It is false where the node cannot be
	// sure, as in a pod that shares its PID namespace, and in older records.
	// +optional
	Entered bool `json:"entered,omitempty"`
	// podStopping is true if the process crashed with a signal after the deletion of its pod had
	// begun. With repeats, it is true only if that holds for all of them. Unlike exit.duringStop,
	// it changes neither the group of the crash nor how it counts.
	// +optional
	PodStopping bool `json:"podStopping,omitempty"`
	// dumpMilliseconds is the time for which the kernel held the crashed process for its dump, even
	// if the core was not kept. Its parent learns of the crash only then. With repeats, it is the
	// longest such time. It is 0 if it is unknown, as in older records.
	// +optional
	DumpMilliseconds int64 `json:"dumpMilliseconds,omitempty"`
	// exit is set if the container ended without a core dump. The signal is then empty, and
	// executable is the name of the container. Nodes record such exits only with capture.exits.
	// +optional
	Exit *ContainerExit `json:"exit,omitempty"`
	// lastSnapshot is the name of the last snapshot of this run of the container, if it has one.
	// The summary of the crash repeats its hang. +optional
	LastSnapshot string `json:"lastSnapshot,omitempty"`
	// memory is set if a full heap of Java or JavaScript has ended the process with a signal. It is
	// absent without samples. A heap dump of Java can have it with only the limit.
	// +optional
	Memory *CrashMemory `json:"memory,omitempty"`
}

// CaptureMode is the way in which the node handler received a dump.
// +enum
type CaptureMode string

const (
	// CaptureFile means that the dump was a core file in the watched directory.
	CaptureFile CaptureMode = "file"
	// CapturePipe means that the kernel piped the dump to a program (core_pattern "|…").
	CapturePipe CaptureMode = "pipe"
	// CaptureSocket means that the kernel sent the dump over a socket (core_pattern "@@…").
	CaptureSocket CaptureMode = "socket"
)

// Identity describes how reliable the pod identity of a dump is.
// +enum
type Identity string

const (
	// IdentityVerified means that the kernel and the container runtime or the Kubernetes API
	// identified the pod.
	IdentityVerified Identity = "verified"
	// IdentityClaimed means that the path of the core file identified the pod. Users who can write
	// to the watched directory can forge it.
	IdentityClaimed Identity = "claimed"
	// IdentityUnknown means that the pod could not be identified. The API does not serve such a
	// dump. It is in the bucket under _unknown/<node>/unknown/.
	IdentityUnknown Identity = "unknown"
)

// DumpFormat is the format of a dump that is not a core.
type DumpFormat string

const (
	// FormatHPROF is a heap dump of Java.
	FormatHPROF DumpFormat = "hprof"
	// FormatHeapSnapshot is a heap snapshot of Node.js.
	FormatHeapSnapshot DumpFormat = "heapsnapshot"
	// FormatFile is any other file. It is stored as the pod wrote it.
	FormatFile DumpFormat = "file"
)

// Capture describes how a dump was captured.
type Capture struct {
	// mode is the way in which the node handler received the dump: file, pipe or socket.
	// +optional
	Mode CaptureMode `json:"mode,omitempty"`
	// identity describes how reliable the pod identity is. It is verified if the kernel and the
	// container runtime or the Kubernetes API identified the pod, claimed if only the path of the
	// core file did, and unknown if the pod could not be identified. The API does not serve dumps
	// with the value unknown.
	// +optional
	Identity Identity `json:"identity,omitempty"`
	// file is the path of the core file in the watched directory, in mode file, or the name of the
	// file in its volume. It is quoted if it contains unprintable characters.
	// +optional
	File string `json:"file,omitempty"`
	// handler is the version of the node handler.
	// +optional
	Handler string `json:"handler,omitempty"`
	// volume is the name of the emptyDir from which the node has collected the file. The mode is
	// then file.
	// +optional
	Volume string `json:"volume,omitempty"`
	// format is empty for a core. For a heap dump, it is hprof (Java) or heapsnapshot (Node.js).
	// The fields about the core then describe that file without its compression. For any other file
	// of a pod, it is file, and they describe the file as it is. Heap dumps and files are marked
	// as snapshots, because they are not crashes. Their summary has at most the field heap.
	// +optional
	Format DumpFormat `json:"format,omitempty"`
}

// CoreDumpStatus describes the stored core.
type CoreDumpStatus struct {
	// size is the size of the core in bytes.
	Size int64 `json:"size"`
	// storedSize is the size of the stored object in bytes.
	StoredSize int64 `json:"storedSize"`
	// codec is the compression of the stored object: zst, gz, or empty for no compression.
	// +optional
	Codec string `json:"codec,omitempty"`
	// sha256 is the SHA-256 of the uncompressed core in hexadecimal.
	SHA256 string `json:"sha256"`
	// checksum is the checksum of the stored object as <algorithm>:<value>, for example
	// crc64nvme:AAAAAAAAAAA=.
	// +optional
	Checksum string `json:"checksum,omitempty"`
	// truncated is true if a part of the core is missing.
	// +optional
	Truncated bool `json:"truncated,omitempty"`
	// truncatedReason is the reason for the truncation, as a short text.
	// +optional
	TruncatedReason string `json:"truncatedReason,omitempty"`
	// promisedSize is the size of the complete core in bytes, or 0 if it is unknown.
	// +optional
	PromisedSize int64 `json:"promisedSize,omitempty"`
	// snapshot describes the core of a snapshot. Snapshots of earlier versions lack it: their cores
	// are exact, and from the same moment as their stack traces.
	// +optional
	Snapshot *SnapshotStatus `json:"snapshot,omitempty"`
	// uploadTime is the time at which the upload was complete.
	// +optional
	UploadTime *metav1.Time `json:"uploadTime,omitempty"`
	// context describes the crash context: the status of the pod and the container, information
	// about the process, and the end of the log. Archives of the subresource dump contain its
	// files. Core files that pods write themselves have none.
	// +optional
	Context *StoredContext `json:"context,omitempty"`
	// summary is a summary of the crash. It contains information from the core that is available
	// without a debugger.
	// +optional
	Summary *CrashSummary `json:"summary,omitempty"`

	// workload is the controller of the pod, as in spec.workload of a CrashGroup, for example
	// deployment/checkout. The API server computes it; it is not stored.
	// +optional
	Workload string `json:"workload,omitempty"`
	// group is the name of the CrashGroup of the crash. It is empty for snapshots, echoes and
	// stops. The group does not exist if the namespace has too many. The API server computes it; it
	// is not stored.
	// +optional
	Group string `json:"group,omitempty"`
}

// StoredContext describes the stored crash context.
type StoredContext struct {
	// storedSize is the size in bytes of the stored object, which has the format tar.zst.
	StoredSize int64 `json:"storedSize"`
	// sha256 is the SHA-256 of the stored object in hexadecimal.
	SHA256 string `json:"sha256"`
	// files contains the names and sizes of the files, at most 64. Together, they have at most 8
	// MiB.
	//
	// pod.json is the pod without the values of environment variables. Above 256 KiB, it has only
	// names, labels, the image and "tooLarge". container.json is the container as the runtime
	// reports it. log.txt is the end of the log; of a long stack trace, it also has the beginning,
	// before "(lines omitted)". stacks.txt and stacks.json contain the complete stacks of all
	// threads. digests.json has the SHA-256 of each program and library that lacks a build ID.
	//
	// The directory proc contains limits, status, maps, auxv, mountinfo and fd from /proc/<pid>,
	// and threads with the ID and name of each thread. It has cmdline and environ only if the flags
	// --include-cmdline, --include-environ or --include-environ-values of the node handler are set.
	// A file that exceeds 2 MiB, 1,024 open files or 4,096 threads ends with the line
	// "(truncated)".
	// +optional
	// +listType=atomic
	Files []ContextFile `json:"files,omitempty"`
}

// ContextFile describes a file of a crash context.
type ContextFile struct {
	// name is the path of the file, for example proc/maps.
	Name string `json:"name"`
	// size is the size of the file in bytes.
	Size int64 `json:"size"`
}

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// CoreDumpList is a list of core dumps.
type CoreDumpList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`

	// items contains the core dumps, sorted by namespace, pod, container and time.
	Items []CoreDump `json:"items"`
}
