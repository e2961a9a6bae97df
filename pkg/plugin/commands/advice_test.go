// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/test/required"
)

// traced returns a death with an error in a function.
func traced(code int32, language stacktrace.Language, err string) clustertest.Death {
	frames := []stacktrace.Frame{{Function: "decode", Language: language}}
	return clustertest.Death{Code: code, Reason: "Error", Trace: &logtrace.Trace{Language: language, Error: err, Frames: frames}}
}

// endWithSpec is like endOrders, for a log with several lines. spec has the fields of the pod and
// of its container in YAML. The pod is deleted if spec is "".
func endWithSpec(t *testing.T, c *clustertest.Cluster, death clustertest.Death, log, spec string) *v1alpha1.PodCrash {
	end := endOrders(c, death, "")
	prefix := end.Spec.Process.Time.Add(-10*time.Second).UTC().Format(time.RFC3339) + " stdout "
	c.Logs[end.Name].Text = prefix + strings.ReplaceAll(log, "\n", "\n"+prefix) + "\n"
	if spec != "" {
		pod := c.Pod("orders", 2*time.Hour, true)
		pod.UID = types.UID(end.Spec.PodUID)
		pod.Spec.Containers = []corev1.Container{{Name: end.Spec.ContainerName}}
		for _, part := range []any{&pod.ObjectMeta, &pod.Spec, &pod.Spec.Containers[0]} {
			required.NoError(t, yaml.Unmarshal([]byte("{"+spec+"}"), part))
		}
	}
	return end
}

// adviceOf returns the lines of info that name a setting or a file.
func adviceOf(c *clustertest.Cluster, target string) []string {
	c.Expect(0, nil, "info", target)
	head, _, _ := strings.Cut(c.Out.String(), "\n\n")
	return slices.DeleteFunc(strings.Split(head, "\n")[1:], func(line string) bool {
		mentions := func(word string) bool { return strings.Contains(line, word) }
		return !slices.ContainsFunc([]string{"dump", "snapshot", "core", "hs_err"}, mentions) || strings.HasPrefix(line, "log")
	})
}

func TestInfoRecommendsExactlyTheMissingSettings(t *testing.T) {
	const (
		plain      = "workingDir: /app"
		tmp        = "volumes: [{name: v, emptyDir: {}}], volumeMounts: [{name: v, mountPath: /tmp}]"
		annotate   = "add the pod annotation coredump.example.io/collect-volume: "
		nodes      = ". Nodes need capture.collectVolumes=true."
		mount      = "Also mount an emptyDir at /dumps, and " + annotate + "/dumps" + nodes
		javaFlags  = "For a heap dump, run java with -XX:+HeapDumpOnOutOfMemoryError -XX:HeapDumpPath="
		create     = "mount an emptyDir at /tmp/dumps unless the pod creates that directory"
		correct    = "set the pod annotation coredump.example.io/collect-volume: /tmp."
		javaOn     = "args: [-XX:+HeapDumpOnOutOfMemoryError, -XX:HeapDumpPath=/tmp], "
		report     = "#  SIGSEGV (0xb) at pc=0x1, pid=1, tid=2\n# An error report file with more information is saved as:"
		leave      = "set shareProcessNamespace: true in the pod, or start it with an init such as tini."
		javaFirst  = "Java dumps no core as PID 1. If it is PID 1, " + leave
		goFirst    = "Go dumps no core as PID 1. If it is PID 1, " + leave
		anyFirst   = "A program that catches its fault may dump no core as PID 1. If it is PID 1, " + leave
		mysqlLog   = "2026-01-02T03:04:05Z UTC - mysqld got signal 11 ;"
		coreFile   = "For a core, run the server with --core-file."
		traceback  = "For a core, set the environment variable GOTRACEBACK=crash."
		manual     = `, see "Crash reports" in docs/languages.md of the manual.`
		nodeFull   = "[1:0x1] 641 ms: Mark-Compact 54.6 (73.1) -> 48.3 (85.2) MB\nFATAL ERROR: Reached heap limit - JavaScript heap out of memory"
		warning    = "Writing a heap snapshot can take 20 times the memory of the heap"
		nodeFlags  = " For a heap dump, run node with --heapsnapshot-near-heap-limit=1 --diagnostic-dir=/dumps."
		save       = "A change of the pod template deletes the files in its emptyDir volumes. If a heap dump is there, first save it with kubectl cp."
		small      = "resources: {limits: {memory: 256Mi}}"
		snapshotOn = small + ", env: [{name: NODE_OPTIONS, value: --heapsnapshot_near_heap_limit=3 --max-old-space-size=64}]"
	)
	collects := func(value string) string {
		return tmp + ", annotations: {" + coredump.CollectVolumeAnnotation + ": " + value + "}"
	}
	wrote := func(path string) string { return "Dumping heap to " + path + " ..." }
	jni := traced(127, stacktrace.Java, "fatal error of Java: SIGSEGV")
	cgo := traced(2, stacktrace.Go, "SIGSEGV")
	caught := clustertest.Death{Code: 2, Signal: "SIGSEGV"}
	abort := clustertest.Death{Code: 134, Reason: "Error"}
	for name, test := range map[string]struct {
		death     clustertest.Death
		log, spec string
		want      []string
	}{
		"JNI":               {jni, report, plain, []string{javaFirst, "To keep the next file hs_err" + manual}},
		"JNI without a log": {jni, "", "", []string{javaFirst}},
		"JNI with a PID":    {jni, "#  SIGSEGV (0xb) at pc=0x1, pid=7, tid=8", plain, nil},
		"JNI with all":      {jni, report, "shareProcessNamespace: true, annotations: {" + coredump.CollectFilesAnnotation + ": hs_err*}", nil},
		"JNI with an emptyDir": {jni, report, tmp,
			[]string{strings.Replace(save, "a heap dump", "the file hs_err", 1), javaFirst, "To keep the next file hs_err" + manual}},
		"cgo":                {cgo, "", plain, []string{traceback + " " + goFirst}},
		"cgo with the spec":  {cgo, "", "env: [{name: GOTRACEBACK, value: crash}]", []string{goFirst}},
		"cgo with the log":   {cgo, "-----\nSIGQUIT: quit", "", []string{goFirst}},
		"cgo with a PID":     {cgo, "", "shareProcessNamespace: true", []string{traceback}},
		"panic":              {traced(2, stacktrace.Go, "Go panic: nil pointer"), "[signal SIGSEGV: segmentation violation]", plain, nil},
		"signal from a user": {traced(2, stacktrace.Go, "SIGABRT sent by kill"), "SIGABRT: abort", plain, nil},
		"Erlang":             {clustertest.ExitCode, "Crash dump is being written to: erl_crash.dump...done", plain, []string{"To keep the next file erl_crash.dump" + manual}},

		"MySQL":                 {caught, mysqlLog, plain, []string{coreFile + " " + anyFirst}},
		"MySQL with the option": {caught, mysqlLog, "args: [--core-file]", []string{anyFirst}},
		"MySQL with a PID":      {caught, mysqlLog, "shareProcessNamespace: true", []string{coreFile}},
		"MySQL without a log":   {caught, "", "", []string{anyFirst}},
		"MySQL as a child":      {clustertest.ExitCode, mysqlLog, plain, nil},
		"raised again":          {clustertest.Death{Code: 139, Signal: "SIGSEGV"}, "", plain, nil},
		"Ruby":                  {traced(127, stacktrace.Ruby, "invalid memory access"), "", plain, []string{anyFirst}},
		"any handler": {clustertest.Death{Code: 1, Signal: "SIGSEGV"}, "*** Caught signal (Segmentation fault) **", plain,
			[]string{"For a core, the signal handler must restore the default action, and raise the signal again. " + anyFirst}},

		"Java": {fullJavaHeap, "", plain, []string{"For a heap dump, run java with -XX:+HeapDumpOnOutOfMemoryError -XX:HeapDumpPath=/dumps.", mount}},
		"Java that crashes": {fullJavaHeap, "Aborting due to java.lang.OutOfMemoryError: Java heap space\n# An error report file with more information is saved as:",
			collects("v"), []string{"For a heap dump, run java with -XX:+HeapDumpOnOutOfMemoryError -XX:HeapDumpPath=/tmp."}},
		"working directory":   {fullJavaHeap, wrote("a.hprof"), plain, []string{"To keep the next heap dump, run java with -XX:HeapDumpPath=/dumps.", mount}},
		"working emptyDir":    {fullJavaHeap, wrote("a.hprof"), tmp + ", workingDir: /tmp", []string{save, "To keep the next heap dump, " + annotate + "/tmp" + nodes}},
		"no annotation":       {fullJavaHeap, wrote("/tmp/heap/a.hprof"), tmp, []string{save, "To keep the next heap dump, " + annotate + "/tmp/heap" + nodes}},
		"only the spec":       {fullJavaHeap, "", javaOn + tmp, []string{save, "To keep the next heap dump, " + annotate + "/tmp" + nodes}},
		"beside the emptyDir": {fullJavaHeap, wrote("/tmp2/a.hprof"), collects("/tmp"), []string{"To keep the next heap dump, run java with -XX:HeapDumpPath=/tmp."}},
		"no emptyDir": {fullJavaHeap, wrote("/dumps/a.hprof"), plain,
			[]string{"To keep the next heap dump, mount an emptyDir at /dumps, and " + annotate + "/dumps" + nodes}},
		"small emptyDir": {fullJavaHeap, wrote("/tmp/a.hprof"), strings.Replace(tmp, "{}", "{sizeLimit: 10Mi}", 1),
			[]string{save, "To keep the next heap dump, run java with -XX:HeapDumpPath=/dumps.", mount}},
		"emptyDir in memory": {fullJavaHeap, wrote("/tmp/a.hprof"), strings.Replace(tmp, "{}", "{medium: Memory}", 1),
			[]string{save, "To keep the next heap dump, run java with -XX:HeapDumpPath=/dumps.", mount}},
		"large emptyDir": {fullJavaHeap, wrote("/tmp/a.hprof"), small + ", " + strings.Replace(tmp, "{}", "{sizeLimit: 1Gi}", 1),
			[]string{save, "To keep the next heap dump, " + annotate + "/tmp" + nodes}},
		"other volume at /dumps": {fullJavaHeap, wrote("a.hprof"), "volumes: [{name: v}], volumeMounts: [{name: v, mountPath: /dumps}]",
			[]string{"To keep the next heap dump, run java with -XX:HeapDumpPath=/heap-dumps.", strings.ReplaceAll(mount, " /dumps", " /heap-dumps")}},
		"earlier file": {fullJavaHeap, wrote("/tmp/a.hprof") + "\nUnable to create /tmp/a.hprof: File exists", collects("v"),
			[]string{"The heap dump was not written. The log says: Unable to create /tmp/a.hprof: File exists"}},
		"quoted by a client": {clustertest.ExitCode, "TransportError(500, 'java.lang.OutOfMemoryError: Java heap space')", plain, nil},
		"quoted in Python":   {traced(1, stacktrace.Python, "KeyError"), "500: java.lang.OutOfMemoryError: Java heap space", plain, nil},
		"logged as JSON": {clustertest.ExitCode, `{"error":"java.lang.OutOfMemoryError: Java heap space\n\tat A.b(A.java:1)"}`, plain,
			[]string{"For a heap dump, run java with -XX:+HeapDumpOnOutOfMemoryError -XX:HeapDumpPath=/dumps.", mount}},
		"not yet collected": {fullJavaHeap, "", javaOn + collects("v"), []string{save, "No heap dump from /tmp was found so far. The node collects only finished files, and needs capture.collectVolumes=true."}},
		"deleted pod": {fullJavaHeap, wrote("/tmp/a.hprof"), "",
			[]string{"No heap dump was found so far. The node collects it only from the emptyDir in the pod annotation coredump.example.io/collect-volume."}},

		"subdirectory":      {fullJavaHeap, "", collects("/tmp/dumps"), []string{javaFlags + "/tmp/dumps.", "Also " + create + "."}},
		"trailing space":    {fullJavaHeap, "", collects(`"/tmp/dumps "`), []string{javaFlags + "/tmp/dumps.", "Also " + create + "."}},
		"written as a file": {fullJavaHeap, wrote("/tmp/dumps"), collects("/tmp/dumps"), []string{save, "To keep the next heap dump, " + create + "."}},
		"pattern":           {fullJavaHeap, "", collects("/tmp/*.hprof"), []string{javaFlags + "/tmp.", "Also " + correct}},
		"name of the dump":  {fullJavaHeap, wrote("/tmp/a.hprof"), collects("/tmp/a.hprof"), []string{save, "To keep the next heap dump, " + correct}},
		"missing directory": {fullJavaHeap, wrote("/tmp/dumps/") + "\nUnable to create /tmp/dumps/: Is a directory", tmp,
			[]string{"The heap dump was not written. The log says: Unable to create /tmp/dumps/: Is a directory", "To keep the next heap dump, " + create + ", and " + annotate + "/tmp/dumps" + nodes}},
		"directory with an extension": {fullJavaHeap, wrote("/tmp/a.dump/a.hprof"), collects("/tmp/a.dump"),
			[]string{save, "No heap dump from /tmp/a.dump was found so far. The node collects only finished files, and needs capture.collectVolumes=true."}},

		"Node.js": {abort, nodeFull, small,
			[]string{warning + ". For that run, raise the memory limit to 1216Mi, and keep the heap at its size with --max-old-space-size=48." + nodeFlags, mount}},
		"Node.js with a heap limit": {abort, nodeFull, small + ", args: [--max-old-space-size=100]",
			[]string{warning + ". For that run, raise the memory limit to 2256Mi." + nodeFlags, mount}},
		"Node.js with a percentage": {abort, nodeFull, small + ", args: [--max-old-space-size-percentage=20, --max-old-space-size=100]",
			[]string{warning + ". For that run, raise the memory limit to 1216Mi, and keep the heap at its size with --max-old-space-size=48. " +
				"Remove --max-old-space-size-percentage, because it overrides --max-old-space-size." + nodeFlags, mount}},
		"Node.js with enough": {abort, nodeFull, "resources: {limits: {memory: 2Gi}}", []string{warning + ", here 1216 MiB in all." + nodeFlags, mount}},
		"OOM kill":            {clustertest.OOMKill, "", small, nil},
		"OOM kill of Java": {clustertest.OOMKill, "", javaOn + small,
			[]string{"A kill by the kernel writes no heap dump, even with -XX:+HeapDumpOnOutOfMemoryError."}},
		"OOM kill during the dump": {clustertest.OOMKill, wrote("/tmp/a.hprof"), javaOn + small, nil},
		"OOM kill with the flag": {clustertest.OOMKill, "", snapshotOn, []string{"The heap snapshot of --heapsnapshot-near-heap-limit can be the cause of this kill. " +
			warning + ". For that run, raise the memory limit to 1536Mi."}},

		".NET": {traced(134, stacktrace.DotNet, "System.OutOfMemoryException"), "", plain,
			[]string{"For a heap dump, set the environment variables DOTNET_DbgEnableMiniDump=1 DOTNET_DbgMiniDumpName=/dumps/dump.%t.", mount}},
		"not .NET": {abort, "Out of memory.", "securityContext: {runAsUser: 1}", []string{"There is no core. Possible reasons: " +
			"the program has file capabilities, the program has turned its dumps off, or it has chosen this exit code itself. " +
			"If it has file capabilities and works without them, set allowPrivilegeEscalation: false. Check its calls of prctl(PR_SET_DUMPABLE)."}},
	} {
		c := clustertest.New(t, Command)
		end := endWithSpec(t, c, test.death, test.log, test.spec)
		for _, target := range []string{end.Name, "group/" + crashgroup.Name(end)} {
			if got := adviceOf(c, target); !slices.Equal(got, test.want) {
				t.Errorf("%s: info %s advises\n%q, want\n%q", name, target, got, test.want)
			}
		}
	}
}

func TestHeapDumpInAnEmptyDirIsSavedBeforeThePodChanges(t *testing.T) {
	const (
		tmp      = "volumes: [{name: v, emptyDir: {}}], volumeMounts: [{name: v, mountPath: /tmp}]"
		deletes  = " A change of the pod template deletes it."
		warning  = "The heap dump is in an emptyDir." + deletes
		keep     = warning + "\nTo keep it"
		annotate = ", run kubectl annotate pod orders coredump.example.io/collect-volume="
		nodes    = "Nodes need capture.collectVolumes=true for that. Otherwise, "
		exists   = "Unable to create /tmp/a.hprof: File exists"
		failed   = "The heap dump was not written. The log says: "
		next     = "To keep the next heap dump, add the pod annotation coredump.example.io/collect-volume: /tmp. Nodes need capture.collectVolumes=true."
		begun    = "Dumping heap to /tmp/a.hprof ...\n"
	)
	whole := func(file string) string {
		return "Dumping heap to " + file + " ...\nHeap dump file created [9 bytes in 0.1 secs]"
	}
	copies := func(file string) string {
		return "kubectl cp saves " + file + " while the container runs, if its image has tar."
	}
	saves := func(first, directory, file, flags string) []string {
		return []string{first + annotate + directory + " -n " + "shop" + flags, nodes + copies(file)}
	}
	long := "/tmp/" + strings.Repeat("'", 70)
	for name, test := range map[string]struct {
		death     clustertest.Death
		log, spec string
		phase     corev1.PodPhase
		want      []string
	}{
		"finished":     {fullJavaHeap, whole("/tmp/a.hprof"), tmp, "", saves(keep, "/tmp", "/tmp/a.hprof", "")},
		"subdirectory": {fullJavaHeap, whole("a.hprof"), tmp + ", workingDir: /tmp/b", "", saves(keep, "/tmp/b", "/tmp/b/a.hprof", "")},
		"shell":        {fullJavaHeap, whole("/tmp/it's $(id)/a"), tmp, "", saves(keep, `'/tmp/it'\''s $(id)'`, "/tmp/it's $(id)/a", "")},
		"long":         {fullJavaHeap, whole(long + "/a"), tmp, "", []string{warning, copies(long + "/a")}},
		"other annotation": {fullJavaHeap, whole("/tmp/a.hprof"), tmp + ", annotations: {" + coredump.CollectVolumeAnnotation + ": /tmp/b}", "",
			saves(keep, "/tmp", "/tmp/a.hprof", " --overwrite")},
		"OOM kill of Node.js": {clustertest.OOMKill, "Wrote snapshot to /tmp/a", tmp, "", saves(keep, "/tmp", "/tmp/a", "")},
		"earlier file": {fullJavaHeap, begun + exists, tmp, "",
			saves(failed+exists+". That file can be an earlier heap dump."+deletes+"\nTo keep that file", "/tmp", "/tmp/a.hprof", "")},
		"full disk": {fullJavaHeap, begun + "Dump file is incomplete: No space left", tmp, "", []string{failed + "Dump file is incomplete: No space left", next}},
		"long error": {fullJavaHeap, begun + "Unable to create /" + strings.Repeat("x", 300) + ": No space left", tmp, "",
			[]string{failed + "Unable to create /" + strings.Repeat("x", 110) + "..." + strings.Repeat("x", 113) + ": No space left", next}},
		"ended pod": {fullJavaHeap, whole("/tmp/a.hprof"), tmp, corev1.PodFailed, []string{next}},
	} {
		c := clustertest.New(t, Command)
		end := endWithSpec(t, c, test.death, test.log, test.spec)
		c.Pods["orders"].Status.Phase = test.phase
		for _, target := range []string{end.Name, "group/" + crashgroup.Name(end)} {
			c.Expect(0, nil, "info", target)
			head, _, _ := strings.Cut(c.Out.String(), "\n\n")
			if want := "\n" + strings.Join(test.want, "\n"); !strings.HasSuffix(head, want) {
				t.Errorf("%s: info %s begins with\n%s\nwant it to end with %s", name, target, head, want)
			}
		}
	}
}

func TestCommandThatSavesAHeapDumpNeedsTheLogOfItsPod(t *testing.T) {
	const command, hedge = "collect-volume=/tmp -n shop --kubeconfig=", "If a heap dump is there, first save it"
	for pod, want := range map[string]string{"orders": command, "replaced": hedge} {
		c := clustertest.New(t, Command)
		logged := endWithSpec(t, c, fullJavaHeap, "Dumping heap to /tmp/a.hprof ...\nHeap dump file created",
			"volumes: [{name: v, emptyDir: {}}], volumeMounts: [{name: v, mountPath: /tmp}]")
		uid := logged.Spec.PodUID
		if pod != "orders" {
			logged.Spec.PodUID = pod
		}
		later := fullJavaHeap.Record(c.Crash("orders", time.Minute, clustertest.Limited))
		later.Spec.PodUID = uid
		later.Status.Log = v1alpha1.LogSkipped
		c.Expect(0, []string{"similar crash"}, "info", later.Name, "--kubeconfig="+os.DevNull)
		expectOnly(t, c, []string{command, hedge}, want)
	}
}

func TestAdviceAboutTheCaptureModeComesFirst(t *testing.T) {
	c := clustertest.New(t, Command)
	end := endWithSpec(t, c, traced(127, stacktrace.Java, "fatal error of Java: SIGSEGV"), "# An error report file with more information is saved as:", "")
	end.Status.Core.Reason = crash.ReasonModeNone
	if got := adviceOf(c, end.Name); len(got) != 3 || !strings.Contains(got[0], "capture.mode=pipe") || !strings.Contains(got[1], "PID 1") {
		t.Errorf("info advises %q, want three lines, with the mode before the settings", got)
	}
}

func TestRefusedHeapDumpIsSavedBeforeThePodChanges(t *testing.T) {
	const refusal = "java_pid1.hprof in the volume v is not collected"
	c := clustertest.New(t, Command)
	end := endWithSpec(t, c, fullJavaHeap, "", "volumes: [{name: v, emptyDir: {}}], volumeMounts: [{name: v, mountPath: /tmp}]")
	addEvent(c, end, coredump.FileRefusedReason, refusal)
	c.Expect(0, []string{"first save it with kubectl cp.\nNo heap dump of this crash was found.", refusal}, "info", end.Name)
}

func TestDumpOfAnEarlierPodDoesNotHideOneInAnEmptyDir(t *testing.T) {
	const log = "Dumping heap to /tmp/a.hprof ...\nHeap dump file created [9 bytes in 0.1 secs]"
	c := clustertest.New(t, Command)
	end := endWithSpec(t, c, fullJavaHeap, log, "volumes: [{name: v, emptyDir: {}}], volumeMounts: [{name: v, mountPath: /tmp}]")
	older := c.HeapDump("orders", 3*time.Hour, nil)
	c.Expect(0, []string{"To keep it, run kubectl annotate pod orders", "download " + older.Name}, "info", end.Name)
}

func TestFailedProbeNamesAFullHeapOnlyWithItsError(t *testing.T) {
	const refusal = "java_pid1.hprof in the volume dumps is not collected"
	for _, logged := range []bool{true, false} {
		c := clustertest.New(t, Command)
		log := "INFO Stopping service [Tomcat]"
		if logged {
			log = "Caused by: java.lang.OutOfMemoryError: Java heap space\n" + log
		}
		end := endWithSpec(t, c, clustertest.Death{Code: 143, Reason: "Error"}, log, "")
		end.Spec.Process.Exit.Ending = v1alpha1.EndingLivenessProbe
		crash.SetExit(end, nil)
		older := c.HeapDump("orders", 3*time.Hour, nil)
		addEvent(c, end, coredump.FileRefusedReason, refusal)
		c.Expect(0, []string{"liveness probe failed", refusal, "of the workload, from 3 hours ago, run kubectl coredump download " + older.Name}, "info", end.Name)
		out := c.Out.String()
		named := strings.Split(out, "\n")[1] == "full heap, 10 seconds before the kill: java.lang.OutOfMemoryError: Java heap space"
		if named != logged || strings.Contains(out, "full heap") != logged || strings.Contains(out, "If the program hangs") == logged {
			t.Errorf("the log has the error: %t; info must name the full heap in its second line only then, and else a snapshot:\n%s", logged, out)
		}
	}
}

func TestEndOfAReportIsOmittedOnlyBesideAStack(t *testing.T) {
	const log = "a.rb:1: [BUG] Segmentation fault at 0x8\n7fff0000-7fff1000 rw-p 00000000 00:00 0 [stack]"
	for death, shown := range map[clustertest.Death]bool{traced(139, stacktrace.Ruby, "invalid memory access"): false, {Code: 139}: true} {
		c := clustertest.New(t, Command)
		c.Expect(0, nil, "info", endWithSpec(t, c, death, log, "").Name)
		if out := c.Out.String(); strings.Contains(out, "End of the log") != shown {
			t.Errorf("info shows the end of the log: %t, want the opposite:\n%s", !shown, out)
		}
	}
}

func TestRolloutThatFollowsTheAdviceIsNotBlamed(t *testing.T) {
	native := v1alpha1.CrashFrame{Function: "decode", File: "decode.c", Language: "c"}
	method := v1alpha1.CrashFrame{Function: "Shop.write", File: "Shop.java", Language: "java"}
	goFunction := v1alpha1.CrashFrame{Function: "decode", File: "main.go", Language: "go"}
	otherGoFunction := v1alpha1.CrashFrame{Function: "main.parse", File: "main.go", Language: "go"}
	jni := traced(127, stacktrace.Java, "fatal error of Java: SIGSEGV")
	panicked := traced(2, stacktrace.Go, "Go panic: nil pointer")
	panickedInCall := traced(2, stacktrace.Go, "Go panic: index out of range")
	panickedInCall.Trace.Frames = append(panickedInCall.Trace.Frames, stacktrace.Frame{Function: "main.load", Language: stacktrace.Go})
	for name, test := range map[string]struct {
		before            clustertest.Death
		program           string
		stack             []v1alpha1.CrashFrame
		uncertain, blamed bool
	}{
		"JNI":                              {before: jni, program: "java", stack: []v1alpha1.CrashFrame{native, method}},
		"Unsafe":                           {before: jni, program: "java", stack: []v1alpha1.CrashFrame{method}, uncertain: true},
		"cgo":                              {before: traced(2, stacktrace.Go, "SIGSEGV"), program: "shop", stack: []v1alpha1.CrashFrame{{Function: "scale", File: "a.c"}, goFunction}},
		"panic":                            {before: panicked, program: "shop", stack: []v1alpha1.CrashFrame{goFunction}},
		"caught signal":                    {before: clustertest.Death{Code: 2, Signal: "SIGSEGV"}, program: "mysqld", stack: []v1alpha1.CrashFrame{native}, uncertain: true},
		"another signal":                   {before: clustertest.Death{Code: 2, Signal: "SIGBUS"}, program: "mysqld", stack: []v1alpha1.CrashFrame{native}, blamed: true},
		"another panic":                    {before: panicked, program: "shop", stack: []v1alpha1.CrashFrame{otherGoFunction, goFunction}, blamed: true},
		"another caller":                   {before: panickedInCall, program: "shop", stack: []v1alpha1.CrashFrame{goFunction, otherGoFunction}, uncertain: true},
		"same function in another program": {before: jni, program: "proxy", stack: []v1alpha1.CrashFrame{native}, blamed: true},
		"another program":                  {before: jni, program: "proxy", stack: []v1alpha1.CrashFrame{{Function: "route", File: "a.c"}}, blamed: true},
	} {
		for kind, ages := range map[string]struct{ exitMinutes, coreSeconds []time.Duration }{
			"loop":         {[]time.Duration{22, 21, 20, 19, 16, 11}, []time.Duration{590, 570, 520, 400, 200}},
			"single crash": {[]time.Duration{120}, []time.Duration{590}},
		} {
			c := &incident{Cluster: clustertest.New(t, Command)}
			c.deployment = c.RollOut(3)
			c.rollOut("1.0.0", 5*time.Hour)
			for _, minutes := range ages.exitMinutes {
				c.crashCurrent("1.0.0", minutes*time.Minute)
				exit := test.before.Record(&c.Crashes[len(c.Crashes)-1])
				exit.Spec.Process.Exit.StartTime.Time = exit.Spec.Process.Time.Add(-5 * time.Second)
			}
			c.deployment.Spec.Template.Spec.ShareProcessNamespace = new(true)
			c.apply("shared", 10*time.Minute)
			var core *v1alpha1.PodCrash
			for _, seconds := range ages.coreSeconds {
				c.crashCurrent("shared", seconds*time.Second)
				core = &c.Crashes[len(c.Crashes)-1]
				core.Spec.Process.Executable = test.program
				core.Status.Summary.Frames = test.stack
				crash.SetGroup(core)
			}
			c.Expect(0, nil, "info", "group/"+crashgroup.Name(core))
			out := c.Out.String()
			blamed := strings.Contains(out, "Changed in") || strings.Contains(out, "rollout undo") || strings.Contains(out, "New in")
			if blamed != test.blamed || strings.Contains(out, "uncertain") != test.uncertain {
				t.Errorf("%s, %s: want blame: %t, and doubt: %t; info prints:\n%s", name, kind, test.blamed, test.uncertain, out)
			}
		}
	}
}

func TestFileOfCreatedumpIsOfferedAfterACrashOfDotNet(t *testing.T) {
	for module, offered := range map[string]bool{"/usr/share/dotnet/libcoreclr.so": true, "/app/server": false} {
		c := clustertest.New(t, Command)
		file := c.Dump("orders", time.Hour+time.Second, nil)
		file.Spec.ContainerID = "containerd://first"
		file.Spec.Process.Snapshot = true
		file.Spec.Capture = v1alpha1.Capture{Mode: v1alpha1.CaptureFile, Volume: "dumps", File: "dump.1"}
		command := "dotnet-dump analyze, run kubectl coredump download " + file.Name
		core := c.Dump("orders", time.Hour, nil)
		core.Spec.ContainerID = "containerd://first"
		core.Status.Summary = &v1alpha1.CrashSummary{Text: "abort", Frames: []v1alpha1.CrashFrame{{Module: module, Address: "0x1", Offset: "0x1"}}}
		log := clustertest.Now.Add(-time.Hour).Format(time.RFC3339) + " stderr Out of memory.\n"
		c.AddContext(core, contextarchive.File{Name: contextarchive.LogFile, Data: []byte(log)})
		c.Expect(0, nil, "info", core.Name)
		out := c.Out.String()
		if strings.HasPrefix(out, "pod/orders: .NET heap is full\n") != offered || strings.Contains(out, command) != offered {
			t.Errorf("a crash in %s must have the full heap as its title, and %q: %t\n%s", module, command, offered, out)
		}
	}
}

func TestCollectedReportNeedsNoAdvice(t *testing.T) {
	c := clustertest.New(t, Command)
	end := endWithSpec(t, c, clustertest.ExitCode, "Crash dump is being written to: erl_crash.dump...done", "")
	c.HeapDump("orders", time.Hour+time.Second, nil).Spec.Capture.Format = v1alpha1.FormatFile
	for _, target := range []string{end.Name, "group/" + crashgroup.Name(end)} {
		if got := adviceOf(c, target); len(got) > 0 || !strings.Contains(c.Out.String(), "coredump download") {
			t.Errorf("info %s must offer the file of the deleted pod, and advise nothing:\n%s", target, &c.Out)
		}
	}
}
