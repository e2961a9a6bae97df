// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"encoding/json"
	"errors"
	"os"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// newCRIO returns a runtime with the name of CRI-O, and its client.
func newCRIO(t *testing.T) (*fakeRuntime, *CRI) {
	t.Helper()
	f := newRuntime(t)
	f.recorded.Store("Version", &runtimeapi.VersionResponse{
		Version: "0.1.0", RuntimeName: "cri-o", RuntimeVersion: "1.34.11", RuntimeApiVersion: "v1",
	})
	return f, f.client(t)
}

func readCRIO(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/crio/" + name)
	must(t, err)
	return data
}

// replay decodes a file of testdata/crio into response, and makes it the response of a method.
func (f *fakeRuntime) replay(t *testing.T, method, name string, response proto.Message) {
	t.Helper()
	var fields map[string]any
	must(t, json.Unmarshal(readCRIO(t, name), &fields))
	info, _ := fields["info"].(map[string]any)
	for key, decoded := range info {
		text, err := json.Marshal(decoded)
		must(t, err)
		info[key] = string(text)
	}
	data, err := json.Marshal(fields)
	must(t, err)
	must(t, protojson.Unmarshal(data, response))
	f.recorded.Store(method, response)
}

func TestContainersOfCRIOAreIdentified(t *testing.T) {
	const digest = "/busybox@sha256:2c67e71ef7beb6edf50f3bc94c41292b2e6d844bf7d7bc6c48601f936bc940a5"
	f, c := newCRIO(t)
	for name, test := range map[string]struct {
		namespace, pod, uid, registry string
		failed                        bool
	}{
		"segv-cgroup2":            {"pipe", "checkout", "2480b88d-9d48-41d8-8ca1-720b70d9f271", "docker.io/library", true},
		"oom-cgroup2":             {"oom", "leak", "91acf94b-203f-4bcd-a1b5-e31d52acf62a", "docker.io/library", true},
		"exit1-after-worker-oom":  {"loops", "worker", "8ee7eee7-f26d-4200-9910-649efdd7589b", "test.invalid", true},
		"finished-before-started": {"shop", "crash", "40058062-2ab1-471d-8d3e-895110bc2815", "test.invalid", true},
		"probe-kill":              {"shop", "probe", "0a1f07e0-d87b-4649-8309-5b90e8d6ae26", "test.invalid", false},
	} {
		response := &runtimeapi.ContainerStatusResponse{}
		f.replay(t, "ContainerStatus", "status-"+name+".json", response)
		s := response.Status
		want := Container{
			Namespace: test.namespace, Pod: test.pod, PodUID: test.uid, Container: "app", ContainerID: "cri-o://" + s.Id,
			Image: "test.invalid/busybox:1", ImageID: test.registry + digest, LogPath: s.LogPath, Sources: []Source{FromRuntime},
		}
		got, created, err := c.container(t.Context(), s.Id)
		if err != nil || !reflect.DeepEqual(got, want) || created.UnixNano() != s.CreatedAt {
			t.Errorf("%s: container = %+v, %v, %v; want %+v with its creation time", name, got, created, err, want)
		}
		if got := isFailure(s.ExitCode, s.Reason, createdAt(s.StartedAt)); got != test.failed {
			t.Errorf("%s: isFailure = %t, want %t", name, got, test.failed)
		}
	}
}

func TestRunsOfCRIOAreListed(t *testing.T) {
	f, c := newCRIO(t)
	list := &runtimeapi.ListContainersResponse{}
	f.replay(t, "ListContainers", "list-containers.json", list)
	listed := list.Containers[0]
	want := Run{
		Namespace: "oom", Pod: "leak", Name: "app", Sandbox: listed.PodSandboxId, Created: createdAt(listed.CreatedAt),
		State: runtimeapi.ContainerState_CONTAINER_EXITED,

		PodUID:      "91acf94b-203f-4bcd-a1b5-e31d52acf62a",
		ContainerID: listed.Id}
	if got, err := c.Runs(t.Context()); err != nil || !reflect.DeepEqual(got, []Run{want}) {
		t.Errorf("Runs = %+v, %v; want only %+v", got, err, want)
	}
}

func TestMissingContainerOfCRIOIsRecognized(t *testing.T) {
	f, c := newCRIO(t)
	_, message, ok := strings.Cut(string(readCRIO(t, "status-not-found.txt")), "code = NotFound desc = ")
	if !ok {
		t.Fatal("status-not-found.txt has another code, want NotFound")
	}
	f.recorded.Store("ContainerStatus", status.Error(codes.NotFound, message))
	if _, err := c.Status(t.Context(), "0000"); !errors.Is(err, ErrNoContainer) {
		t.Errorf("Status returns %v, want ErrNoContainer", err)
	}
}

func TestStopSignalIsReadFromAnImageOfCRIO(t *testing.T) {
	f, c := newCRIO(t)
	running := &runtimeapi.ContainerStatusResponse{}
	f.replay(t, "ContainerStatus", "status-probe-kill.json", running)
	f.replay(t, "ImageStatus", "image-status-stopsignal.json", &runtimeapi.ImageStatusResponse{})
	if got := c.imageStopSignal(t.Context(), running.Status.Id); got != "SIGQUIT" {
		t.Errorf("imageStopSignal = %q, want SIGQUIT", got)
	}
}

// CRI-O has no container after a wrong command or a reboot, so these get no record. The status of
// the pod must not invent a run. docs/install/platforms.md names both cases.
func TestStatusWithoutAContainerOfCRIOHasNoRuns(t *testing.T) {
	for _, name := range []string{"typo-crun", "typo-runc", "task-reboot"} {
		p := livePod(uid1)
		p.Status = corev1.PodStatus{}
		must(t, json.Unmarshal(readCRIO(t, "pod-status-"+name+".json"), &p.Status))
		converted := convertPod(p)
		if c := converted.container("app"); len(c.Instances) != 0 || c.Running || converted.Failure != "" {
			t.Errorf("%s: the container is %+v with the failure %q, want neither a run nor a failure", name, c, converted.Failure)
		}
	}
}
