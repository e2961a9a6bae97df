// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"example.io/coredump/pkg/plugin/clustertest"
)

// scene constructs an incident that one node cannot show, or only after a long time.
type scene struct {
	*clustertest.Cluster
	*clustertest.Incident
	namespace string // of new objects
}

func newScene(t *testing.T) *scene {
	c := clustertest.New(t, Command)
	return &scene{c, c.NewIncident(), "shop"}
}

func before(d time.Duration) metav1.Time { return metav1.NewTime(clustertest.Now.Add(-d)) }

func (s *scene) meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: s.namespace, Name: name, UID: types.UID("uid-of-" + name), CreationTimestamp: before(48 * time.Hour)}
}

func (s *scene) add(resource string, object any) {
	s.Objects[resource] = append(s.Objects[resource], object)
}

// ready adds a StatefulSet with a pod that has been ready for an hour.
func (s *scene) ready(name string) *corev1.Pod {
	set := &appsv1.StatefulSet{ObjectMeta: s.meta(name)}
	set.Spec.Template.Labels = map[string]string{"app": name}
	s.add("statefulsets", set)
	return s.pod(name, 0)
}

// pod adds a ready pod of a StatefulSet.
func (s *scene) pod(name string, index int) *corev1.Pod {
	p := &corev1.Pod{ObjectMeta: s.meta(fmt.Sprint(name, "-", index))}
	p.Labels = map[string]string{"app": name}
	p.OwnerReferences = []metav1.OwnerReference{{Kind: "StatefulSet", Name: name, Controller: new(true)}}
	p.Spec = corev1.PodSpec{
		NodeName: "node-1", Hostname: p.Name, Subdomain: name, RestartPolicy: corev1.RestartPolicyAlways, Containers: []corev1.Container{{Name: "app"}},
	}
	p.Status.Phase = corev1.PodRunning
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", ContainerID: "containerd://" + p.Name}}
	runFor(p, time.Hour, true)
	s.add("pods", p)
	return p
}

// runFor lets the container of a pod run since some time.
func runFor(p *corev1.Pod, d time.Duration, ready bool) *corev1.Pod {
	status := map[bool]corev1.ConditionStatus{true: corev1.ConditionTrue, false: corev1.ConditionFalse}[ready]
	p.Status.Conditions = []corev1.PodCondition{
		{Type: corev1.PodReady, Status: status, LastTransitionTime: before(d)}, {Type: corev1.ContainersReady, Status: status},
	}
	c := &p.Status.ContainerStatuses[0]
	c.Ready = ready
	if end := c.LastTerminationState.Terminated; end != nil && d > time.Minute { // it precedes the run
		end.StartedAt = before(d + 2*time.Second)
		end.FinishedAt = before(d)
	}
	c.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: before(d)}}
	return p
}

func cannotStart(p *corev1.Pod, message string) {
	p.Status.ContainerStatuses[0].State = corev1.ContainerState{
		Waiting: &corev1.ContainerStateWaiting{Reason: "CreateContainerConfigError", Message: message},
	}
}

// crash puts a pod into a crash loop, in which it logs lines.
func (s *scene) crash(p *corev1.Pod, lines ...string) *corev1.Pod {
	c := &runFor(p, time.Minute, false).Status.ContainerStatuses[0]
	c.RestartCount = 6
	c.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
	c.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{
		ContainerID: "containerd://ended", ExitCode: 1, Reason: "Error", StartedAt: before(62 * time.Second), FinishedAt: before(time.Minute),
	}
	s.log(p, "previous", time.Minute, lines...)
	return p
}

func (s *scene) log(p *corev1.Pod, run string, age time.Duration, lines ...string) {
	var body string
	for _, line := range lines {
		body += before(age).Format(time.RFC3339) + " " + line + "\n"
	}
	s.Incident.Logs[p.Namespace+"/"+p.Name+"/app"] = map[string]struct{ Body string }{run: {body}}
}

// client adds a workload that crashes with an error of Go.
func (s *scene) client(name, address string) *corev1.Pod {
	return s.crash(s.ready(name), "FATAL dial tcp "+address+": connect: connection refused")
}

// database adds the Service db with the address 10.96.0.5:5432, and its ready pod.
func (s *scene) database() (*corev1.Pod, *corev1.Service) {
	service := &corev1.Service{ObjectMeta: s.meta("db"), Spec: corev1.ServiceSpec{
		Selector: map[string]string{"app": "db"}, ClusterIP: "10.96.0.5", Ports: []corev1.ServicePort{{Port: 5432, TargetPort: intstr.FromInt32(5432)}},
	}}
	s.add("services", service)
	p := s.ready("db")
	p.Status.PodIPs = []corev1.PodIP{{IP: "10.1.0.5"}}
	return p, service
}

// fullDatabase is like database, with a pod that keeps crashing.
func (s *scene) fullDatabase() (*corev1.Pod, *corev1.Service) {
	p, service := s.database()
	return s.crash(p, "FATAL: could not write: No space left on device"), service
}

func (s *scene) warn(o metav1.Object, age time.Duration, message string) *corev1.Event {
	e := &corev1.Event{
		ObjectMeta: s.meta("event"), InvolvedObject: corev1.ObjectReference{UID: o.GetUID()}, Type: corev1.EventTypeWarning,
		Source: corev1.EventSource{Component: "kubelet"}, LastTimestamp: before(age), Message: message,
	}
	s.add("events", e)
	return e
}

// expectOutput runs a command that must succeed. Its output must match each pattern, or not if the
// pattern begins with "!".
func expectOutput(c *clustertest.Cluster, command string, patterns ...string) {
	c.Helper()
	c.Expect(0, nil, strings.Fields(command)...)
	for _, pattern := range patterns {
		expression, absent := strings.CutPrefix(pattern, "!")
		if regexp.MustCompile("(?m)"+expression).Match(c.Out.Bytes()) == absent {
			c.Errorf("%s must match %q:\n%s", command, pattern, &c.Out)
		}
	}
	if n := strings.Count(c.Out.String(), "\n"); n > 40 && command == "info" {
		c.Errorf("info prints %d lines, want at most 40:\n%s", n, &c.Out)
	}
}

func TestOverviewOfRecordedIncidents(t *testing.T) {
	const reach = ` has no ready endpoint. These fail to reach it:\n`
	for name, patterns := range map[string][]string{
		"edited-database": {
			`\A3 of 4 workloads in shop fail now.\n\nstatefulset/warehouse: exit code 1, 6 restarts\n`, `shared_buffers`, `!brochure`,
			`^  Its ConfigMap pg-tuning was written 8\d seconds ago, by kubectl-client-side-apply.`,
			`^  Its Service db` + reach + `    deployment/accounts: .*\n    deployment/billing: exit code 1: connection refused`,
			`^More: kubectl coredump info statefulset/warehouse -n shop$`,
		},
		"chain": {
			`^deployment/sessionstore: cannot start, for 2 minutes\n  kubelet: secret "store-auth" not found\n  Its Service redis` + reach +
				`    deployment/cart: .*\n      Its Service cart` + reach + `        deployment/boutique: waits for its init container`,
		},
		"wrong-password-and-port": {`^deployment/accounts: .*\n.*password authentication.*\n\n`, `Service db has no port 5433, only 5432`, `!warehouse`},
		"over":                    {`\A0 of 2 workloads`, `can still answer with errors`, `!healthy|cart|seed|nightly|More`},
		"unrelated": {
			`^  deployment/archive waits for a node.*PersistentVolumeClaims`, `127.0.0.1:6379 is the pod itself`,
			`Service serach does not exist`, `!sessionstore|edge-site|endpoint`,
		},
		"outside":       {`^3 workloads fail to reach pg.corp.test:5432`, `^  deployment/billing`, `!^deployment`},
		"cycle":         {`^deployment/orders and deployment/stock need each other`, `Service orders` + reach + `.*stock.*\n.*boutique`},
		"stuck-rollout": {`^  Service rates selects no pod`, `!^Service`, `^deployment/brochure: cannot start, .*; 1 pod ready\n.*brochure:2`},
		"bad-gateway":   {`\A0 of 3 workloads`, `^Service rates selects no pod: no running pod has the labels app=prcing`},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			c.Replay(name)
			expectOutput(c, "info", patterns...)
		})
	}
}

func TestStateDecidesWhatFails(t *testing.T) {
	const nothing = `\A0 of 1 workload`
	for name, test := range map[string]struct {
		change func(*scene, *corev1.Pod)
		want   string
	}{
		"old warning": {func(s *scene, p *corev1.Pod) { s.warn(p, time.Minute, "Readiness probe failed") }, nothing},
		"new pod":     {func(_ *scene, p *corev1.Pod) { runFor(p, time.Minute, false) }, nothing + `(?s).*Not ready yet: statefulset/pay`},
		"slow start that its probe allows": {func(_ *scene, p *corev1.Pod) {
			runFor(p, 5*time.Minute, false).Status.ContainerStatuses[0].Started = new(false)
			p.Spec.Containers[0].StartupProbe = &corev1.Probe{PeriodSeconds: 10, FailureThreshold: 60}
		}, nothing},
		"not ready": {func(s *scene, p *corev1.Pod) {
			s.warn(runFor(p, 5*time.Minute, false), time.Minute, "Readiness probe failed:\n\x1b[31mred\a")
			s.warn(p, 2*time.Minute, "older")
			s.warn(p, time.Second, "Nameserver limits were exceeded").Reason = "DNSConfigForming"
		}, `pay: not ready, for 5 minutes\n  kubelet: Readiness probe failed: red`},
		"ready between two crashes": {func(s *scene, p *corev1.Pod) { runFor(s.crash(p), 5*time.Second, true) }, `pay: exit code 1, 6 restarts$`},
		"recovered":                 {func(s *scene, p *corev1.Pod) { runFor(s.crash(p), 3*time.Minute, true) }, nothing},
		"one crash after a long run": {func(s *scene, p *corev1.Pod) {
			runFor(s.crash(p), 5*time.Second, true).Status.ContainerStatuses[0].LastTerminationState.Terminated.StartedAt = before(time.Hour)
		}, nothing},
		"evicted and replaced": {func(s *scene, _ *corev1.Pod) {
			s.pod("pay", 1).Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted"}
		}, nothing},
		"node is not ready": {func(s *scene, p *corev1.Pod) {
			p.Status.Conditions[0] = corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: before(time.Minute)}
			s.warn(p, time.Minute, "Node is not ready")
		}, `pay: not ready, for 60 seconds\n.*Node is not ready\n  Its containers were ready when node node-1 last reported`},
		"node is not ready, and the Event has expired": {func(_ *scene, p *corev1.Pod) {
			p.Status.Conditions[0].Status = corev1.ConditionFalse
			p.DeletionTimestamp = new(before(2 * time.Hour))
		}, `pay: its pod does not terminate, for 2 hours\n.*node node-1`},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			test.change(s, s.ready("pay"))
			expectOutput(s.Cluster, "info", test.want)
		})
	}
}

func TestLinksNeedEvidence(t *testing.T) {
	const linked, unlinked = `These fail to reach it:\n    statefulset/pay`, `^statefulset/pay`
	for name, test := range map[string]struct {
		add  func(s *scene, db *corev1.Pod, service *corev1.Service)
		want []string
	}{
		"IP of a pod": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) { s.client("pay", "10.1.0.5:5432") }, []string{linked, "Its pod db-0 fails"}},
		"IP of a node": {func(s *scene, db *corev1.Pod, _ *corev1.Service) {
			db.Spec.HostNetwork = true
			s.client("pay", "10.1.0.5:5432")
		}, []string{unlinked}},
		"IP that a newer pod has taken": {func(s *scene, db *corev1.Pod, _ *corev1.Service) {
			db.CreationTimestamp = before(time.Second)
			s.client("pay", "10.1.0.5:5432")
		}, []string{unlinked}},
		"full name":    {func(s *scene, _ *corev1.Pod, _ *corev1.Service) { s.client("pay", "db.shop.svc.cluster.local:5432") }, []string{linked}},
		"outside name": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) { s.client("pay", "db.example.com:5432") }, []string{unlinked}},
		"name with another IP": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) {
			s.crash(s.ready("pay"), `FATAL Get "http://db:5432/": dial tcp 192.0.2.1:5432: connect: connection refused`)
		}, []string{unlinked}},
		"proxy in the pod": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) {
			s.crash(s.ready("pay"), `FATAL Get "http://db:5432/": proxyconnect tcp: dial tcp 127.0.0.1:5432: connect: connection refused`)
		}, []string{unlinked, "^  127.0.0.1:5432 is the pod itself"}},
		"wrong port": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) { s.client("pay", "db:5433") }, []string{unlinked, "no port 5433"}},
		"another pod serves": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) {
			s.pod("db", 1)
			s.client("pay", "db:5432")
		}, []string{unlinked, "Service db has 1 ready endpoint, with the target port 5432"}},
		"one pod of a headless Service": {func(s *scene, _ *corev1.Pod, service *corev1.Service) {
			service.Spec.ClusterIP = corev1.ClusterIPNone
			s.pod("db", 1)
			s.client("pay", "db-0.db:5432")
			s.client("other", "db-1.db:5432")
		}, []string{linked, `^statefulset/other.*\n.*\n  Pod db-1 is ready`}},
		"cause is ready between two crashes": {func(s *scene, db *corev1.Pod, _ *corev1.Service) {
			runFor(db, time.Second, true)
			s.client("pay", "db:5432")
		}, []string{linked, "no endpoint that stays ready"}},
		"warning before another error": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) {
			s.crash(s.ready("pay"), "WARN dial tcp db:5432: connect: connection refused", "FATAL DATABASE_URL is not set")
		}, []string{unlinked, "!endpoint"}},
		"script that survives a network error": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) {
			const setting = "sh: 1: SMTP_URL: must be set"
			s.crash(s.ready("pay"), "curl: (6) Could not resolve host: db", setting)
			s.crash(s.ready("mail"), "curl: (7) Failed to connect to db port 5432 after 1 ms: Couldn't connect to server", setting)
			s.crash(s.ready("feed"), "ERROR dial tcp db:5432: connect: connection refused", "ERROR the license has expired")
		}, []string{unlinked, "!endpoint"}},
		"address in another line of the error": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) {
			s.crash(s.ready("pay"), `Exception in thread "main" org.postgresql.util.PSQLException: Connection to db:5432 refused.`,
				"\tat Pay.main(Pay.java:3)", "Caused by: java.net.ConnectException: Connection refused", "\tat Pay.connect(Pay.java:9)")
		}, []string{linked}},
		"warning before a network error without an address": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) {
			s.crash(s.ready("pay"), "WARN no statistics: dial tcp db:5432: connect: connection refused", "FATAL bank: connection timed out")
		}, []string{unlinked, "!endpoint"}},
		"not ready while it retries": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) {
			s.log(runFor(s.ready("pay"), time.Hour, false), "current", time.Second, "dial tcp db:5432: connect: connection refused", "retrying")
		}, []string{linked}},
		"not ready, long after an error": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) {
			s.log(runFor(s.ready("pay"), time.Hour, false), "current", time.Hour, "dial tcp db:5432: connect: connection refused", "listening")
		}, []string{unlinked}},
		"same name in another namespace": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) {
			s.client("pay", "db.data:5432")
			s.namespace = "data"
			s.fullDatabase()
		}, []string{`^statefulset/db in namespace data: exit code 1: disk full.*\n.*\n  Its Service db.data .*` + linked, `\A2 of 2`}},
		"namespace that cannot be read": {func(s *scene, _ *corev1.Pod, _ *corev1.Service) {
			s.client("pay", "db.data.svc:5432")
			s.Denied["data"] = true
		}, []string{unlinked, "!not exist", `Could not read: Services of other namespaces \(no permission\)`}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			db, service := s.fullDatabase()
			test.add(s, db, service)
			expectOutput(s.Cluster, "info", test.want...)
		})
	}
}
