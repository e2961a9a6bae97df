// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/installed"
)

const (
	denial = `E1121 04:10:00.000000       1 storestate.go:106] "Failed to write to the object store; ` +
		`this node is not ready" err="put _node/write-test: the store does not accept the credentials"`
	verified = `I1121 04:10:00.000000       1 verify.go:50] "Verified that corepipe can store core dumps"`
)

func runCases(t *testing.T, cases map[string]func(*fixture)) {
	for name, test := range cases {
		t.Run(name, func(t *testing.T) { test(newFixture(t)) })
	}
}

func TestInstallation(t *testing.T) {
	runCases(t, map[string]func(*fixture){
		"healthy": func(f *fixture) {
			f.addPod(f.addStore(), "store-0", "node-1")
			f.addResult("last", time.Hour, `{"holdCount":0,"hiddenNamespaces":0}`)
			f.expect(0, `\Acoredump in dumps works.
Nodes  ok     1 of 1 store cores and exits \(mode pipe\)
API    ok     lists records
gc     ok     last succeeded 14 minutes ago
\z`)
			f.ExpectFullDisk("status")
		},
		"not installed": func(f *fixture) {
			f.service = nil
			f.daemonSet.Labels = nil
			f.expect(1, "coredump is not installed")
			f.Denied["daemonsets"] = true
			f.expect(3, "!not installed")
		},
		"APIService deleted": func(f *fixture) {
			f.service = nil
			f.expect(1, "in dumps does not work", "^Nodes  ok", "APIService does not exist", "!Terminating")
		},
		"namespace deleted": func(f *fixture) {
			clear(f.Objects)
			f.proxyError = "service unavailable"
			f.expect(1, "DaemonSet does not exist.*namespace-was-deleted", "CronJob does not exist", "Terminating")
		},
		"DaemonSet deleted": func(f *fixture) {
			f.daemonSet.Labels = nil
			f.expect(1, "DaemonSet does not exist. Repeat the installation", "!namespace-was-deleted")
		},
		"store scaled to 0": func(f *fixture) {
			f.addStore().Spec.Replicas = new(int32(0))
			f.expect(1, "^Store  FAILS  statefulset/coredump-quick-start: scaled to 0")
		},
		"store without a volume": func(f *fixture) {
			p := f.addPod(f.addStore(), "store-0", "")
			f.unscheduled(p, "unbound claims")
			p.Spec.Volumes = make([]corev1.Volume, 1)
			p.Spec.Volumes[0].PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}
			claim := &corev1.PersistentVolumeClaim{ObjectMeta: object("", "data")}
			f.warn(add(f, "persistentvolumeclaims", claim), "no storage class is set")
			f.expect(1, "claim data is not bound.* ago: no storage class")
		},
		"store starts": func(f *fixture) {
			f.unready(f.addPod(f.addStore(), "store-0", "node-1"), time.Minute)
			f.listError = apierrors.NewServiceUnavailable("the object store does not answer")
			f.expect(1, "^Store  waits", "Try again in a minute")
		},
	})
}

func TestNodes(t *testing.T) {
	runCases(t, map[string]func(*fixture){
		"wrong key": func(f *fixture) {
			f.warn(f.handler, "Readiness probe failed")
			f.unready(f.handler, 10*time.Minute, denial, verified) // as in release 0.7.0
			f.expect(1, "does not work", "node-1: not ready", "10 minutes ago.*not accept the credentials", "!Verified")
			f.addHandler(f.addNode("node-2"))
			f.expect(1, "has a problem", "FAILS  1 of 2")
		},
		"starting": func(f *fixture) {
			f.unready(f.handler, time.Minute, denial)
			f.expect(1, "Try again in a minute", "Starting: node-1", "not accept the credentials")
			f.addHandler(f.addNode("node-2"))
			f.expect(0, "1 of 2", "Starting: node-1")
		},
		"no node matches": func(f *fixture) {
			f.Objects["pods"] = []any{f.server}
			f.daemonSet.Status.DesiredNumberScheduled = 0
			f.daemonSet.Spec.Template.Spec.NodeSelector = map[string]string{"coredump": "test"}
			f.warn(f.daemonSet, "an earlier refusal")
			f.expect(1, "does not work", "0 of 1", "coredump=test", "!refusal")
			f.addHandler(f.addNode("node-2"))
			f.expect(0, "1 of 2", "No node handler: node-1")
		},
		"Pod Security": func(f *fixture) {
			f.Objects["pods"] = []any{f.server}
			f.expect(1, "Try again in a minute")
			f.warn(f.daemonSet, `Error creating: violates PodSecurity "baseline:latest"`)
			f.expect(1, "does not work", "violates PodSecurity", "!nodeSelector")
		},
		"a second DaemonSet lacks a pod": func(f *fixture) {
			f.addNode("node-2")
			second := add(f, "daemonsets", &appsv1.DaemonSet{ObjectMeta: object(installed.NodeHandler, "second")})
			second.Status.DesiredNumberScheduled = 1
			f.expect(0, "No node handler yet: node-2")
			f.warn(second, "exceeded quota")
			f.expect(1, "has a problem", "daemonset/second", "exceeded quota")
		},
		"too little disk, and that repaired": func(f *fixture) {
			f.report("CoreDumpSpoolFull", time.Minute)
			f.report("CoreDumpSpoolFull", 16*time.Minute)
			f.expect(1, "0 of 1", " node-1: CoreDumpSpoolFull", "!node-1, node-1", "!16 minutes",
				"ago: what the node says")
			f.handler.Name = "next"
			f.expect(0, "works", "!SpoolFull")
		},
		"a full disk in mode file": func(f *fixture) {
			f.setArgs("--capture=file")
			f.report("CoreDumpDiskFull", time.Minute)
			f.expect(1, "does not work", "0 of 1", " node-1: CoreDumpDiskFull. See .*#free-the-dump-directory$", "ago: what the node says")
		},
		"an ignored core": func(f *fixture) {
			f.report("CoreDumpFileIgnored", time.Hour)
			f.expect(0, "works", "1 of 1", "Note for node-1: CoreDumpFileIgnored. See .*#a-core-file-is-not-uploaded$")
		},
		"mode none": func(f *fixture) {
			f.setArgs("--capture=pipe", "--store-modules", "--capture", "none")
			f.expect(0, `record exits, but no cores \(mode none\)`)
		},
		"no exits": func(f *fixture) {
			f.setArgs("--capture-exits", "--capture=file", "/var/coredump", "--capture-exits=false")
			f.expect(0, `1 of 1 upload the core files that pods write, but store no exits \(mode file\)`,
				"Only a test crash proves", "!store cores")
			f.setArgs("--capture=socket")
			f.expect(0, `store cores, but no exits \(mode socket\)`, "!test crash")
		},
		"mode file with exits": func(f *fixture) {
			f.setArgs("--capture-exits", "--capture=file")
			f.expect(0, `upload the core files that pods write, and store exits \(mode file\)`, "Only a test crash proves")
		},
		"notes": func(f *fixture) {
			f.report("CoreDumpOtherHandler", 16*time.Minute).Message = "about the pattern"
			f.report("CoreDumpFileQuarantined", time.Hour).Message = "about a file"
			second := f.addHandler(f.addNode("node-2"))
			e := f.report("CoreDumpOtherHandler", time.Minute)
			e.InvolvedObject.Name = "node-2"
			e.ReportingInstance = second.Name
			f.expect(0, "works", "^Nodes  ok     2 of 2",
				`Note for node-1, node-2: CoreDumpOtherHandler.\n +Event of node-1, 16 minutes ago: about the pattern$`,
				`Note for node-1: CoreDumpFileQuarantined. See .*quarantinegrowing\n +Event of node-1, .* ago: about a file$`)
			f.report("CoreDumpRuntimeMissing", time.Minute)
			f.expect(1, "has a problem", "1 of 2", "^ +node-1: CoreDumpRuntimeMissing", "about the pattern", "about a file")
		},
		"a note while the only node starts": func(f *fixture) {
			f.unready(f.handler, time.Minute, denial)
			f.report("CoreDumpOtherHandler", 0)
			f.expect(1, "Try again in a minute", "not accept the credentials", "Note for node-1", "!FAILS")
		},
		"outdated notes": func(f *fixture) {
			f.report("CoreDumpOtherHandler", 16*time.Minute+time.Second)
			f.report("CoreDumpFileQuarantined", time.Hour+time.Second)
			f.report("CoreDumpFileIgnored", time.Hour+time.Second)
			f.expect(0, "!Note")
		},
		"a node is down, and returns": func(f *fixture) {
			n := f.addNode("node-2")
			f.unready(f.addHandler(n), time.Hour)
			ready := &n.Status.Conditions[0]
			ready.Status = "Unknown"
			f.expect(0, "works", "1 of 1", "not counted: node-2")
			ready.Status = "True"
			ready.LastTransitionTime = ago(time.Minute)
			f.expect(0, "Starting: node-2")
			ready.LastTransitionTime = ago(3 * time.Minute)
			f.expect(1, "node-2: not ready")
		},
		"a crash on a new node": func(f *fixture) {
			f.node.Status.Conditions[0].LastTransitionTime = ago(90 * time.Second)
			f.exit(f.handler, 2, "Error: unknown flag: --typo")
			f.expect(1, "node-1: exit code 2", "unknown flag")
		},
		"nodes that cannot run a node handler": func(f *fixture) {
			f.addNode("other-1").Labels[corev1.LabelOSStable] = "windows"
			f.addNode("other-2").Labels["eks.amazonaws.com/compute-type"] = "fargate"
			f.addNode("other-3").Labels["type"] = "virtual-kubelet"
			f.expect(0, "1 of 1", "!other-")
		},
		"a node is full": func(f *fixture) {
			f.unscheduled(f.addHandler(f.addNode("node-2")), "Insufficient cpu")
			f.expect(1, "node-2: cannot be scheduled", "Insufficient cpu")
		},
		"replaced pods": func(f *fixture) {
			f.report("CoreDumpSpoolFull", time.Minute)
			f.warn(f.daemonSet, "an earlier refusal")
			f.handler.DeletionTimestamp = new(ago(0))
			f.expect(1, "Try again in a minute", "!refusal")
			f.addPod(f.daemonSet, "evicted", "node-1").Status = corev1.PodStatus{Phase: "Failed", Reason: "Evicted"}
			f.addPod(f.daemonSet, "next", "node-1").CreationTimestamp = ago(time.Minute)
			f.expect(0, "1 of 1")
		},
	})
}

func TestEventCountsUntilTheNextIsDue(t *testing.T) {
	for reason, limit := range map[string]time.Duration{
		"CoreDumpSpoolFull":           16 * time.Minute,
		"CoreDumpDiskFull":            16 * time.Minute,
		"CoreDumpHostSettingsRefused": time.Hour,
		"CoreDumpRuntimeMissing":      time.Hour,
	} {
		f := newFixture(t)
		f.report("CoreDumpStoreUnavailable", 0) // it is over, because the pod is ready
		e := f.report(reason, limit+time.Second)
		f.expect(0)
		e.Series = &corev1.EventSeries{LastObservedTime: metav1.MicroTime(ago(limit))}
		f.expect(1, reason)
	}
}

func TestAPI(t *testing.T) {
	runCases(t, map[string]func(*fixture){
		"wrong key": func(f *fixture) {
			f.listError = apierrors.NewInternalError(errors.New("the object store denies access"))
			f.expect(1, "does not work", "store denies access$", "storerequestsfailing", "!Terminating")
		},
		"wrong CA": func(f *fixture) {
			f.proxyError = "tls: failed to verify certificate: x509: certificate signed by unknown authority"
			f.expect(1, "does not work", "is available, but", f.proxyError+"$", "stay Terminating")
		},
		"the server rejects kube-apiserver": func(f *fixture) {
			f.listError = apierrors.NewUnauthorized("Unauthorized")
			f.expect(1, "^API    FAILS", "Unauthorized")
		},
		"pods start, and then fail": func(f *fixture) {
			f.proxyError = "service unavailable"
			f.service.Status.Conditions[0].Status = "False"
			f.service.Status.Conditions[0].Message = "no endpoints"
			f.unready(f.server, time.Minute)
			f.expect(1, "Try again in a minute", "!FAILS")
			f.exit(f.server, 1, "Error: no certificate")
			f.expect(1, "does not work", "no endpoints", "no certificate", "Terminating")
		},
		"one replica fails": func(f *fixture) {
			f.unready(f.addPod(f.deployment, "second", "node-1"), time.Hour)
			f.expect(0, "coredump-apiserver: not ready.*1 pod ready")
		},
	})
}

// logOfGC returns the lines of a log that gc has written.
func logOfGC(t *testing.T, name string) []string {
	t.Helper()
	log, err := os.ReadFile("testdata/gc-" + name + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(log)), "\n")
}

func TestGC(t *testing.T) {
	runCases(t, map[string]func(*fixture){
		"has not run yet": func(f *fixture) {
			f.cronJob.Status.LastSuccessfulTime = nil
			f.cronJob.CreationTimestamp = ago(6 * time.Hour)
			f.expect(0, `has not run yet.*\n +To run it now: kubectl coredump admin prune$`, "!download")
			f.cronJob.CreationTimestamp = ago(6*time.Hour + time.Second)
			f.expect(1, "^gc     FAILS")
			f.addJob("manual", time.Hour).Status.CompletionTime = new(ago(5 * time.Minute))
			f.expect(0, "last succeeded 5 minutes ago")
		},
		"wrong key": func(f *fixture) {
			padding := strings.Repeat("text ", 50)
			f.addFailedJob(5*time.Minute,
				`E1121 04:10:00.0 1 run.go:1] "`+padding+`" err="list: access denied" `+padding)
			f.expect(1, "has a problem", "job/first: exit code 1", "list: access denied", "gcfailing")
			f.addPod(f.addJob("second", time.Minute), "second-x", "node-1")
			f.expect(0, "!denied")
		},
		"lowered limit": func(f *fixture) {
			f.addFailedJob(5*time.Minute, logOfGC(t, "lowered")...)
			f.expect(1, "job/first: exit code 1", `confirm it with kubectl coredump admin prune .*" namespace="b" limits=."maxAge=3d18h instead of 90d"`, "gcfailing")
		},
		"another cluster": func(f *fixture) {
			f.addFailedJob(5*time.Minute, logOfGC(t, "another-cluster")...)
			f.expect(1, `delete its state from the store, and then run kubectl coredump admin prune" clusterUID="aaaa.* state="_gc/aaaa`)
		},
		"failure before the last success": func(f *fixture) {
			f.addFailedJob(time.Hour, "Error: access denied")
			f.expect(0, "!denied")
		},
		"suspended for days": func(f *fixture) {
			f.cronJob.Spec.Suspend = new(true)
			f.expect(0, "is suspended")
			f.cronJob.Status.LastSuccessfulTime = new(ago(3 * day))
			f.expect(1, "is suspended, and last succeeded 3 days ago")
		},
		"weekly": func(f *fixture) {
			f.cronJob.Spec.Schedule = "17 3 * * 0"
			f.cronJob.Status.LastSuccessfulTime = new(ago(3 * day))
			f.expect(0, "3 days ago")
			f.addFailedJob(2*day, "Error: access denied")
			f.expect(1, "access denied")
		},
		"a Job without a pod": func(f *fixture) {
			job := f.addJob("first", 5*time.Minute)
			f.expect(1, "job/first: lacks pods, for 5 minutes")
			job.CreationTimestamp = ago(time.Minute)
			f.expect(0, "job/first")
			f.warn(job, "exceeded quota")
			f.expect(1, "exceeded quota")
		},
	})
}

func TestMissingPermissionIsExitCode3(t *testing.T) {
	const resources = " nodes pods daemonsets deployments statefulsets cronjobs jobs events podcrashes "
	for denied := range strings.FieldsSeq(installed.APIServiceName + resources + "default " + system) {
		f := newFixture(t)
		f.Denied[denied] = true
		f.expect(3, "is forbidden", "!not installed|works| ok ")
	}
	f := newFixture(t)
	f.Denied["get pods/log"] = true
	f.unready(f.handler, time.Hour, denial)
	f.expect(3, "node-1: not ready", `logs \(no permission\)`)
}

func TestHostileTextsInAllRowsFitOnAScreen(t *testing.T) {
	hostile := "Error: \x1b[2J\a\u202e\ncoredump in dumps works.\r" + strings.Repeat("x", 5000)
	line := strings.NewReplacer("\n", "", "\r", "").Replace(hostile)
	f := newFixture(t)
	f.setArgs("--capture=" + hostile)
	f.daemonSet.Spec.Template.Spec.Containers[0].Name = "nodehandler"
	f.daemonSet.Spec.Template.Spec.Containers[0].Image = "image:" + hostile
	f.proxyError = hostile
	f.report("CoreDumpSpoolFull", 0).Message = hostile
	f.report("CoreDumpOtherHandler", 0).Message = hostile
	f.report("CoreDumpFileQuarantined", 0).Message = hostile
	f.unready(f.handler, time.Hour, line)
	for code := range int32(5) {
		f.exit(f.addHandler(f.addNode(fmt.Sprint("failing-", code))), code+1, line)
	}
	f.unready(f.addHandler(f.addNode("new")), 0)
	f.addNode(hostile).Status.Conditions = nil
	f.addNode("bare")
	f.exit(f.server, 1, line)
	f.warn(f.addStore(), hostile)
	f.addFailedJob(time.Minute, line)
	f.expect(1, "Not shown: 6 further reasons", "!Note", `!^coredump in dumps works`, `!\r`, "!.{1000}.{1000}.{400}")
}

func TestRequestsDoNotGrowWithTheNodes(t *testing.T) {
	f := newFixture(t)
	for i := range int32(4999) {
		p := f.addHandler(f.addNode(fmt.Sprint("n", i)))
		if f.unready(p, time.Hour, denial); i < 100 {
			f.exit(p, i+1, "Error: failed")
		}
	}
	f.expect(1, "1 of 5,000", "n100, n101, n102, and 4896 more: not ready", "!(?s)credentials.*credentials")
	// The fake server sends each list in one page.
	if logs := strings.Count(strings.Join(f.Requests, " "), "/log?"); logs > 3 || len(f.Requests) > 25 {
		t.Errorf("status sends %d requests with %d logs, want at most 25 with 3", len(f.Requests), logs)
	}
}

func TestOverlappingStates(t *testing.T) {
	runCases(t, map[string]func(*fixture){
		"an older Job ends after the newest has failed": func(f *fixture) {
			f.addJob("old", 40*time.Minute).Status.CompletionTime = new(ago(14 * time.Minute))
			f.addFailedJob(20*time.Minute, "Error: denied")
			f.expect(1, "denied")
		},
		"a surplus pod and a refused one": func(f *fixture) {
			f.addNode("down").Status.Conditions[0].Status = corev1.ConditionUnknown
			f.addPod(f.daemonSet, "surplus", "down")
			f.addNode("new")
			f.daemonSet.Status.DesiredNumberScheduled = 2
			f.daemonSet.Status.NumberMisscheduled = 1
			f.warn(f.daemonSet, "violates PodSecurity")
			f.expect(1, "No node handler: new", " ago: violates PodSecurity")
		},
		"the API fails while its store starts": func(f *fixture) {
			store := f.addPod(f.addStore(), "store-0", "node-1")
			store.CreationTimestamp = ago(time.Second)
			f.unready(store, time.Second)
			f.listError = apierrors.NewServiceUnavailable("the store does not respond")
			f.expect(1, "is starting", "!FAILS")
		},
		"an Event from before a reboot": func(f *fixture) {
			f.report("CoreDumpHostSettingsRefused", 40*time.Minute)
			f.handler.Status.ContainerStatuses[0].State.Running.StartedAt = ago(20 * time.Minute)
			f.expect(0, "!Refused")
		},
	})
}

// AWS names the reason of a denial at the end of its message.
func TestLongestMessageOfAStoreIsQuotedWhole(t *testing.T) {
	message := strings.Repeat("x", 950) + " because no VPC endpoint policy allows the action"
	key := "_crashes/" + strings.Repeat("k", 500)
	line := `E1121 04:10:00.000000       1 components.go:70] "Failed to run a part of the node handler; this node is not ready ` +
		`until a retry succeeds" err="for 5 minutes: put ` + key + `: access denied: AccessDenied (` + message + `)" component="records"`
	f := newFixture(t)
	f.unready(f.handler, 10*time.Minute, line)
	f.listError = apierrors.NewServiceUnavailable(message)
	f.addFailedJob(time.Minute, line)
	f.expect(1, `pod/on-node-1, log.*allows the action\)" component="records"$`, `^ +x+ because.* the action$`,
		`(?s)job/first.*allows the action`)
}

func TestVersionsAndRolloutsDoNotChangeTheExitCode(t *testing.T) {
	f := newFixture(t)
	const digest = "@sha256:3f1c9a7be0423f1c9a7be042"
	withSidecar := func(name, image string) []corev1.Container {
		return []corev1.Container{{Name: "proxy", Image: "proxy:1"}, {Name: name, Image: "registry.test:5000/" + name + image}}
	}
	f.daemonSet.Spec.Template.Spec.Containers = withSidecar("nodehandler", ":v0.9.0"+digest)
	f.handler.Spec.Containers = withSidecar("nodehandler", ":v0.9.0")
	f.deployment.Spec.Template.Spec.Containers = withSidecar("apiserver", digest)
	f.cronJob.Spec.JobTemplate.Spec.Template.Spec.Containers = withSidecar("gc", "")
	f.daemonSet.Status.CurrentNumberScheduled = 1
	f.daemonSet.Status.UpdatedNumberScheduled = 1
	f.expect(0, `^Images: nodehandler v0.9.0, apiserver sha256:3f1c9a7be042, gc latest$`, "!rollout")

	f.addHandler(f.addNode("node-2")).Spec.Containers = withSidecar("nodehandler", ":v0.8.0")
	f.daemonSet.Status.CurrentNumberScheduled = 2
	f.deployment.Status = appsv1.DeploymentStatus{Replicas: 3, UpdatedReplicas: 1}
	f.expect(0, "works", `^Images: nodehandler v0.9.0 and v0.8.0, `,
		`^Unfinished rollout: daemonset/coredump-nodehandler has 1 old pod, and deployment/coredump-apiserver has 2 old pods$`)
}
