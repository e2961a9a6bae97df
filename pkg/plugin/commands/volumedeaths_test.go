// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/storage/contextarchive"
)

// The deaths of this file leave a dump in a volume.
const (
	pay = "statefulset/pay"
	// endAge is the time since their end, and dumpAge the time since that dump.
	endAge  = 5 * time.Second
	dumpAge = endAge + 2*time.Second
)

// firstRun is the run of the pod pay-0 that has just ended. The node collects its volume.
type firstRun struct {
	*clustertest.Cluster
	pod *corev1.Pod
	end *corev1.ContainerStateTerminated
	// log is in the format of the store.
	log string
}

func endFirstRun(c *clustertest.Cluster, code int32, lines ...string) firstRun {
	p := c.Pod("pay-0", 5*time.Minute+endAge, false)
	p.OwnerReferences = clustertest.OwnedBy("StatefulSet", "pay")
	p.Annotations = map[string]string{coredump.CollectVolumeAnnotation: "/dumps"}
	p.Spec.Volumes = []corev1.Volume{{Name: "dumps", EmptyDir: &corev1.EmptyDirVolumeSource{}}}
	p.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "dumps", MountPath: "/dumps"}}
	r := firstRun{Cluster: c, pod: p, end: c.End(p, code, endAge, "").LastTerminationState.Terminated}
	r.end.StartedAt = p.CreationTimestamp
	for _, line := range append([]string{"logging in with " + password}, lines...) {
		r.log += clustertest.Now.Add(-dumpAge).Format(time.RFC3339) + " stderr " + line + "\n"
	}
	c.PodLogs[r.end.ContainerID] = strings.ReplaceAll(r.log, " stderr ", " ")
	return r
}

// own assigns a dump to the run.
func (r firstRun) own(d *v1alpha1.CoreDump) *v1alpha1.CoreDump {
	clustertest.InPod(r.pod, &d.ObjectMeta, &d.Spec)
	d.Spec.ContainerID = r.end.ContainerID
	return d
}

// record adds the record of an end without a core. why is the line that the node has chosen.
func (r firstRun) record(d clustertest.Death, why string) *v1alpha1.PodCrash {
	record := d.Record(r.Exit(r.pod.Name, endAge, why))
	clustertest.InPod(r.pod, &record.ObjectMeta, &record.Spec)
	r.Logs[record.Name].Text = r.log
	return record
}

// javaHeap adds a heap dump in which one field holds most of 64 MiB.
func (r firstRun) javaHeap(field, class string) {
	r.pod.Spec.Containers[0].Command = []string{"java", "-Xmx64m", "-XX:+HeapDumpOnOutOfMemoryError", "-XX:HeapDumpPath=/dumps", "Main"}
	found := &v1alpha1.JavaDump{ObjectBytes: 61 << 20, OutOfMemory: true, Variables: []v1alpha1.HeapVariable{{Name: field, Type: class, Bytes: 53 << 20}}}
	dump := r.own(r.HeapDump(r.pod.Name, dumpAge, []byte("heap")))
	dump.Status.Summary = &v1alpha1.CrashSummary{Heap: &v1alpha1.HeapProfile{Language: "java", JavaDump: found}}
}

const dumpingHeap = "Dumping heap to /dumps/java_pid1.hprof ..."

// tomcatWithFullHeap survives its OutOfMemoryError, and then fails its probe.
func tomcatWithFullHeap(c *clustertest.Cluster) string {
	const failure = `Liveness probe failed: Get "http://10.98.0.26:8080/cart": EOF`
	r := endFirstRun(c, 143, dumpingHeap, "SEVERE: Servlet.service() for servlet [cart] threw exception",
		"java.lang.OutOfMemoryError: Java heap space", "\tat Cart.doGet(Cart.java:15)", "INFO: Stopping service [Tomcat]")
	r.pod.Spec.Containers[0].LivenessProbe = &corev1.Probe{}
	r.javaHeap("Cart.SESSIONS", "ArrayList")
	record := r.record(clustertest.Death{Code: 143, Reason: "Error"}, failure)
	record.Spec.Process.Exit.Ending = v1alpha1.EndingLivenessProbe
	crash.SetExit(record, nil)
	return pay
}

func javaWithHolders(c *clustertest.Cluster) string {
	const uncaught = `Exception in thread "main" java.lang.OutOfMemoryError: Java heap space`
	r := endFirstRun(c, 1, dumpingHeap, uncaught, "\tat Shop.main(Shop.java:21)")
	r.javaHeap("Shop.ORDERS", "LinkedList")
	d := traced(1, stacktrace.Java, memory.JavaError)
	d.Trace.Frames[0] = stacktrace.Frame{Function: "Shop.main", File: "Shop.java", Line: 21, Language: stacktrace.Java}
	memory.Set(r.record(d, uncaught), &v1alpha1.MemoryUsage{
		Samples: []v1alpha1.MemorySample{{Anonymous: 110 << 20}}, Heap: &v1alpha1.HeapProfile{Language: "java", Limit: 64 << 20},
	})
	return pay
}

// dotNetWithFullHeap leaves the file of createdump, and then a core of the kernel.
func dotNetWithFullHeap(c *clustertest.Cluster) string {
	r := endFirstRun(c, 139, "Out of memory.", "[createdump] Writing minidump with heap to file /dumps/dump.1")
	file := r.own(c.Dump(r.pod.Name, dumpAge, []byte("file")))
	file.Spec.Process.Snapshot = true
	file.Spec.Capture = v1alpha1.Capture{Mode: v1alpha1.CaptureFile, Identity: v1alpha1.IdentityVerified, Volume: "dumps", File: "dump.1"}
	core := r.own(c.Dump(r.pod.Name, endAge, []byte("core")))
	core.Spec.Process.Executable = "/usr/share/dotnet/dotnet"
	core.Status.Summary = &v1alpha1.CrashSummary{Text: "abort in libcoreclr.so+0x3380af", ErrorKind: v1alpha1.ErrorAbort, Frames: []v1alpha1.CrashFrame{
		{Function: "abort", Module: "/lib/libc.so.6", Address: "0x702650f", Offset: "0x2650f"},
		{Module: "/usr/share/dotnet/libcoreclr.so", Address: "0x53380af", Offset: "0x3380af"},
	}}
	c.AddContext(core, contextarchive.File{Name: contextarchive.LogFile, Data: []byte(r.log)})
	return pay
}

func exitWithFile(c *clustertest.Cluster) string {
	const fatal = "FATAL: queue is corrupt"
	r := endFirstRun(c, 1, fatal)
	r.pod.Annotations[coredump.CollectFilesAnnotation] = "*.jfr"
	r.own(c.File(r.pod.Name, "run.jfr", dumpAge, []byte("recording")))
	record := r.record(clustertest.Death{Code: 1, Reason: "Error"}, fatal)
	record.Spec.Process.Exit.ErrorClass = "DamagedData"
	crash.SetExit(record, nil)
	return pay
}
