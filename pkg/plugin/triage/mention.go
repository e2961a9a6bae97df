// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"context"
	"regexp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/crash/lastwords"
)

// Proxies, meshes and network plugins report an outage in words that no list can cover. So any
// address in an error counts, but only if the API shows that nothing can answer there.

// mention is HOST:PORT or the host of a URL in a line of a log.
type mention struct {
	authority string
	line      string
	logged    time.Time
}

var (
	authority = regexp.MustCompile(`://([\w.-]+(?::\d+)?)|((?:[\w.-]+|\[[\da-f:.]+\]):\d{1,5})\b`)

	// outageClasses are the classes that an error can have if its peer is down. A mesh resets the
	// connection, and Cilium returns EPERM.
	outageClasses = append([]lastwords.Class{"ConnectionLost", "PermissionDenied"}, networkClasses...)
)

// canBeOutage is false for a line that names another cause, such as a wrong password.
func canBeOutage(line string) bool { return slices.Contains(outageClasses, lastwords.ClassOf(line)) }

// mentionsIn returns the mentions in lines, beginning with the last line.
func mentionsIn(lines []entry) (all []mention) {
	for _, e := range slices.Backward(lines) {
		if canBeOutage(e.text) {
			for _, m := range authority.FindAllStringSubmatch(onlyPeers(e.text), -1) {
				all = append(all, mention{m[1] + m[2], e.text, e.time})
			}
		}
	}
	return all
}

func (m mention) address() address {
	a := parseAddress("://"+m.authority, false)
	a.unresolved = isUnresolved(m.line)
	a.logged = m.logged
	return a
}

// unservedAddress returns the first address that a workload mentions and that belongs to a Service
// without a serving pod. The address is empty if there is none.
func (r *reader) unservedAddress(ctx context.Context, w *workload) address {
	for _, m := range w.address.mentions {
		a := m.address()
		if peers := r.peers(ctx, w.namespace, &a); len(peers) == 1 && r.unserved(peers[0], a.port, w) {
			return a
		}
	}
	return address{}
}

// unserved reports whether a peer is a Service with a port and a selector, but without a serving
// pod. The port 0 is any port. The Service of the client does not count.
func (r *reader) unserved(p peer, port int32, client *workload) bool {
	s := p.service
	if s == nil || len(s.Spec.Selector) == 0 {
		return false
	}
	if port != 0 && !slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == port }) {
		return false
	}
	serves := func(pod *corev1.Pod) bool { return selects(s, pod) && r.serves(pod) }
	return !slices.ContainsFunc(p.namespace.behind(s), func(w *workload) bool {
		return w == client || slices.ContainsFunc(w.pods, serves)
	})
}
