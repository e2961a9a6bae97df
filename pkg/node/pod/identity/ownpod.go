// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"os"
	"regexp"
)

// hostsMount matches the mount of /etc/hosts in a mountinfo. The kubelet mounts that file from the
// directory of the pod, which is named after its UID; see getEtcHostsPath in kubelet_pods.go.
var hostsMount = regexp.MustCompile(`/([0-9a-f-]{32,36})/etc-hosts /etc/hosts `)

// OwnPodUID returns the UID of the pod of this process, or "" if it is unknown. The cgroup does not
// show it, because a container usually has its own cgroup namespace.
func OwnPodUID() string {
	mounts, _ := os.ReadFile("/proc/self/mountinfo")
	return podUIDIn(mounts)
}

func podUIDIn(mounts []byte) string {
	if match := hostsMount.FindSubmatch(mounts); match != nil {
		return string(match[1])
	}
	return ""
}
