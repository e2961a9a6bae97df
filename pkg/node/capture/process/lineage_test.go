// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"fmt"
	"strings"
	"testing"
)

// The lineages of these tests begin with the process, and end with its oldest ancestor.

func TestProgramHasLoweredItsLimitUnlessItHasInheritedIt(t *testing.T) {
	on := func(exe string) relative { return relative{exe: exe, cores: coresOn} }
	off := func(exe string) relative { return relative{exe: exe, cores: coresOff} }
	for name, test := range map[string]struct {
		lineage lineage
		want    bool
	}{
		"gpg under a script":           {lineage{off("gpg"), on("sh"), on("shim")}, true},
		"first process":                {lineage{off("vault"), on("shim")}, true},
		"worker of such a program":     {lineage{off("vault"), off("vault"), off("vault"), on("shim")}, true},
		"only the worker has lowered":  {lineage{off("vault"), on("vault"), off("su")}, true},
		"parent's program is unknown":  {lineage{off("gpg"), on("")}, true},
		"su, or a script without exec": {lineage{off("app"), off("su"), on("shim")}, false},
		"worker under su":              {lineage{off("app"), off("app"), off("su"), on("shim")}, false},
		"limit above 0":                {lineage{on("app"), on("sh")}, false},
		"own limit is unknown":         {lineage{{exe: "gpg"}, on("sh")}, false},
		"parent's limit is unknown":    {lineage{off("gpg"), {exe: "sh"}, on("shim")}, false},
		"both programs are unknown":    {lineage{off(""), off(""), on("shim")}, false},
		"parent is unknown":            {lineage{off("gpg")}, false},
	} {
		if got := test.lineage.lowersCores(); got != test.want {
			t.Errorf("%s: lowersCores = %t, want %t", name, got, test.want)
		}
	}
}

// podCgroup returns the cgroup of a container of a pod. digit distinguishes the pods.
func podCgroup(digit string) string {
	return fmt.Sprintf("/kubepods/pod%s/%s", strings.Repeat(digit, 32), strings.Repeat(digit, 64))
}

// in returns a process with a cgroup, and with an ID in each of its PID namespaces.
func in(cgroup, pids string) relative {
	return relative{cgroup: "0::" + cgroup + "\n", pids: strings.Fields(pids)}
}

func TestContainerInsideAPodBelongsToThatPod(t *testing.T) {
	pod, other, inner := podCgroup("a"), podCgroup("b"), podCgroup("c")
	const docker, system = "/docker/0123", "/system.slice/containerd.service"
	shim := in(system, "10")
	for name, test := range map[string]struct {
		lineage lineage
		cgroup  string
		entered bool
	}{
		"worker of a pod": {lineage{in(pod, "12 7"), in(pod, "11 1"), shim}, pod, false},
		"kubectl exec":    {lineage{in(pod, "13 8"), in(pod, "12 7"), shim}, pod, true},
		"Docker outside of the pod's cgroup": {
			lineage{in(docker, "13 8 1"), in(pod, "12 7"), in(pod, "11 1"), shim}, pod, false},
		"docker exec": {
			lineage{in(docker, "14 9 5"), in(pod, "12 7"), in(pod, "11 1"), shim}, pod, false},
		"docker exec below the pod's cgroup": {
			lineage{in(pod+docker, "14 9 5"), in(pod, "12 7"), in(pod, "11 1"), shim}, pod + docker, false},
		"Podman under kubectl exec": {
			lineage{in(docker, "14 9 2"), in(docker, "13 8 1"), in(pod, "12 7"), shim}, pod, true},
		"kind in Docker": {
			lineage{in(docker+inner, "15 9 3 1"), in(docker+system, "14 8 2"), in(docker, "13 7 1"), in(pod, "11 1"), shim}, pod, false},
		"Docker in a pod of kind in Docker": {
			lineage{in(docker, "16 9 4 2 1"), in(docker+inner, "15 8 3 1"), in(docker, "13 7 1"), in(pod, "11 1"), shim}, pod, false},
		"the node is a container": {
			lineage{in(docker+pod, "13 8 1"), in(docker+system, "12 7"), in(docker, "11 1"), shim}, docker + pod, false},
		"kubectl exec on such a node": {
			lineage{in(docker+pod, "13 8 5"), in(docker+system, "12 7"), in(docker, "11 1"), shim}, docker + pod, true},
		"a tenant adopts the orphan of another pod's nsenter": {lineage{in(other, "12 7"), in(pod, "11 1"), shim}, other, false},
		"container of the host":                               {lineage{in(docker, "12 1"), shim}, docker, false},
		"a pod with hostPID starts a container of the host":   {lineage{in(docker, "12 1"), in(pod, "11"), shim}, docker, false},
	} {
		if got, want := test.lineage.cgroup(), in(test.cgroup, "").cgroup; got != want {
			t.Errorf("%s: cgroup = %q, want %q", name, got, want)
		}
		if got := test.lineage.hasEntered(); got != test.entered {
			t.Errorf("%s: hasEntered = %t, want %t", name, got, test.entered)
		}
	}
}
