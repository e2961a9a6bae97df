// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/clustertest"
)

const payBelowDatabase = `These fail to reach it:\n    statefulset/pay`

func TestServiceWithoutPodsIsLinkedWhateverTheWording(t *testing.T) {
	for line, linked := range map[string]bool{
		"fatal: dial tcp 10.96.0.5:5432: connect: operation not permitted":               true,
		"Error: connect EPERM 10.96.0.5:5432 - Local (0.0.0.0:0)":                        true,
		"fatal: read tcp 10.1.0.9:41234->10.96.0.5:5432: read: connection reset by peer": true,
		"fatal: GET http://db:5432/config: 503 Service Unavailable: no healthy upstream": true,
		"FATAL keine Antwort von postgres://shop:secret@db.shop/orders":                  true,
		`{"level":"fatal","msg":"no session","peer":"db:5432"}`:                          true,

		"FATAL db is gone":                                      false,
		"FATAL db:57 bad row":                                   false,
		"FATAL old_db:5432 is gone":                             false,
		"FATAL db:5432: password authentication failed":         false,
		"FATAL DATABASE_URL is not set, try postgres://db:5432": false,
		"WARN statistics failed: http://db:5432/ returns 503":   false,
		`{"level":"warn","msg":"statistics of db:5432 failed"}`: false,
	} {
		t.Run(line, func(t *testing.T) {
			want := "!endpoint"
			if linked {
				want = payBelowDatabase
			}
			s := newScene(t)
			s.fullDatabase()
			pay := s.crash(s.ready("pay"), line)
			expectOutput(s.Cluster, "info", want)

			pay.Status.ContainerStatuses[0] = corev1.ContainerStatus{Name: "app", ContainerID: "containerd://unready"}
			s.log(runFor(pay, time.Hour, false), "current", time.Second, line, "next attempt")
			expectOutput(s.Cluster, "info", want)

			s.pod("db", 1)
			expectOutput(s.Cluster, "info", "!endpoint")
		})
	}
}

func TestOnlyAHeadlessServiceExplainsAFailedLookup(t *testing.T) {
	for _, log := range []string{
		"FATAL dial tcp: lookup db on 10.96.0.10:53: no such host",
		"FATAL dial tcp: lookup db on 10.96.0.10:53: read udp 10.1.0.9:4000->10.96.0.10:53: i/o timeout",
		`nginx: [emerg] host not found in upstream "db" in /app/nginx.conf:3`,
		"FATAL NXDOMAIN (db:5432)",
		"FATAL cannot connect to db:5432\nsocket.gaierror: [Errno -2] Name or service not known",
	} {
		t.Run(log, func(t *testing.T) {
			s := newScene(t)
			_, service := s.fullDatabase()
			s.crash(s.ready("pay"), strings.Split(log, "\n")...)
			expectOutput(s.Cluster, "info", "!fail to reach", "Service db has a cluster IP, so its name should resolve")
			expectOutput(s.Cluster, "info -o json", `!"cause"`)
			service.Spec.ClusterIP = corev1.ClusterIPNone
			expectOutput(s.Cluster, "info", payBelowDatabase)
		})
	}
}

// "lookup" is also an ordinary word in the errors of programs.
func TestTheWordLookupIsNotAnErrorOfDNS(t *testing.T) {
	for _, log := range []string{
		"FATAL failed to load user: dial tcp 10.96.0.5:5432: connect: connection refused",
		"FATAL failed to lookup user: dial tcp 10.96.0.5:5432: connect: connection refused",
		"FATAL tenant lookup failed: dial tcp 10.96.0.5:5432: connect: connection refused",
	} {
		t.Run(log, func(t *testing.T) {
			s := newScene(t)
			s.fullDatabase()
			s.crash(s.ready("pay"), log)
			expectOutput(s.Cluster, "info", payBelowDatabase, "!should resolve")
		})
	}
	t.Run("a database outside of the cluster", func(t *testing.T) {
		s := newScene(t)
		s.crash(s.ready("pay"), "FATAL failed to lookup user: dial tcp 192.0.2.7:5432: connect: connection refused")
		expectOutput(s.Cluster, "info", "!does not exist")
	})
}

func TestOwnServiceIsNoLink(t *testing.T) {
	s := newScene(t)
	db, _ := s.database()
	s.crash(db, "FATAL cannot announce db:5432")
	expectOutput(s.Cluster, "info", "!endpoint")
}

// The stored log of a silent container is the output of its probe, which has the pod's address.
func TestSilentPodIsNotItsOwnCause(t *testing.T) {
	s := newScene(t)
	s.database()
	pay := s.crash(s.ready("pay"))
	pay.Status.PodIPs = []corev1.PodIP{{IP: "10.1.0.9"}}
	end := pay.Status.ContainerStatuses[0].LastTerminationState.Terminated
	end.ExitCode = 137
	record := s.Exit(pay.Name, time.Minute, `Liveness probe failed: Get "http://10.1.0.9:80/": dial tcp 10.1.0.9:80: connect: connection refused`)
	record.Spec.Process.Exit = &v1alpha1.ContainerExit{Code: 137, Ending: v1alpha1.EndingLivenessProbe}
	crash.SetExit(record, nil)
	end.ContainerID = record.Spec.ContainerID
	expectOutput(s.Cluster, "info "+pay.Name, "liveness probe failed", "!Behind it|Pod pay-0 fails")
}

func TestUnreadyProxyIsLinkedToItsUpstream(t *testing.T) {
	s := newScene(t)
	s.fullDatabase()
	pay := runFor(s.ready("pay"), time.Hour, false)
	pay.Status.PodIPs = []corev1.PodIP{{IP: "10.1.0.9"}}
	s.log(pay, "current", time.Second, `[error] 7#7: *1 connect() failed (111: Connection refused) while connecting to upstream, `+
		`client: 10.1.0.1, server: , request: "GET / HTTP/1.1", upstream: "http://10.96.0.5:5432/", host: "10.1.0.9:80"`,
		`10.1.0.1 - - "GET / HTTP/1.1" 502 157 "-" "kube-probe/1.34"`)
	expectOutput(s.Cluster, "info", payBelowDatabase)
}

func TestWaitingInitContainerIsLinked(t *testing.T) {
	s := newScene(t)
	s.fullDatabase()
	pay := runFor(s.ready("pay"), time.Hour, false)
	pay.Spec.InitContainers = pay.Spec.Containers
	pay.Spec.Containers = []corev1.Container{{Name: "main"}}
	pay.Status.Phase = corev1.PodPending
	pay.Status.InitContainerStatuses = pay.Status.ContainerStatuses
	pay.Status.ContainerStatuses = nil
	for _, next := range []string{"", "waiting for the database"} {
		s.log(pay, "current", time.Second, "db:5432 - no response", next)
		expectOutput(s.Cluster, "info", payBelowDatabase)
	}
}

func TestStoredLogGivesTheSameLink(t *testing.T) {
	s := newScene(t)
	s.fullDatabase()
	end := s.crash(s.ready("pay")).Status.ContainerStatuses[0].LastTerminationState.Terminated
	record := s.Exit("pay-0", time.Minute, "Could not connect to Redis at db:5432: Connection refused")
	record.Spec.Process.Exit.ErrorClass = "ConnectionRefused"
	end.ContainerID = record.Spec.ContainerID
	end.ExitCode = record.Spec.Process.Exit.Code
	expectOutput(s.Cluster, "info", payBelowDatabase)
	expectOutput(s.Cluster, "info sts/pay", "Behind it, statefulset/db")

	serve := s.Serve
	s.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, "/pods/pay-0/log") {
			return serve(w, r)
		}
		clustertest.Refuse(w, apierrors.NewBadRequest(`previous terminated container "app" in pod "pay-0" not found`))
		return true
	}
	expectOutput(s.Cluster, "info sts/pay", "Behind it, statefulset/db")
	record.Status.Log = v1alpha1.LogEmpty
	expectOutput(s.Cluster, "info sts/pay", "no longer has the log", "!Could not read")
}

func TestLoopContinuesWhileTheStatusLacksTheLastEnd(t *testing.T) {
	for age, want := range map[time.Duration]string{time.Minute: "!Earlier crash", 2 * time.Hour: "Earlier crash"} {
		c := clustertest.New(t, Command)
		c.Pod("pay-0", 10*time.Second, false).Status.ContainerStatuses[0].RestartCount = 6
		c.Exit("pay-0", age, "FATAL unknown mode")
		expectOutput(c, "info pay-0", "exit code 3", want)
	}
}

func TestLogsCauseFewRequestsToOtherNamespaces(t *testing.T) {
	s := newScene(t)
	for i := range 12 {
		s.client(fmt.Sprint("pay", i), fmt.Sprintf("db.other%d.svc:5432", i))
	}
	var requests atomic.Int32
	serve := s.Serve
	s.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/namespaces/other") {
			requests.Add(1)
		}
		return serve(w, r)
	}
	expectOutput(s.Cluster, "info")
	if n := requests.Load(); n != 5 {
		t.Errorf("info sends %d requests to other namespaces, want 5", n)
	}
}

func TestRejectedConnectionIsNoMissingPermission(t *testing.T) {
	s := newScene(t)
	s.crash(s.ready("pay"), "fatal: dial tcp 10.96.0.5:5432: connect: operation not permitted")
	s.crash(s.ready("mail"), "fatal: chown /data/connect: operation not permitted")
	expectOutput(s.Cluster, "info", "pay: exit code 1: connection rejected", "mail: exit code 1: permission denied")
}

func TestOutputOfTheOverviewImpliesFacts(t *testing.T) {
	s := newScene(t)
	s.fullDatabase()
	expectOutput(s.Cluster, "info -o json", `"workload": "statefulset/db"`)
	expectOutput(s.Cluster, "info -o jsonpath={.namespaces[0].failures[0].status}", `^Failing$`)
}

func TestInvalidNameOfAWorkloadIsInNoCommand(t *testing.T) {
	s := newScene(t)
	s.crash(s.ready("pay")).OwnerReferences[0].Name = "$(reboot)"
	s.Objects["statefulsets"] = nil
	expectOutput(s.Cluster, "info", "reboot", "!kubectl.*reboot")
}
