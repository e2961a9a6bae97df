// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/podstate"
	"example.io/coredump/pkg/util/words"
)

// maxForeign limits the Services of other namespaces that are requested. Logs choose their names.
const maxForeign = 5

// peer is the Service or the pod with an address.
type peer struct {
	namespace *namespace
	service   *corev1.Service
	pod       *corev1.Pod
	owner     *workload // of the pod
	// missing is the name of a Service that does not exist.
	missing string
}

// link sets the link of a workload that fails to reach an address, and returns the cause or nil.
func (r *reader) link(ctx context.Context, w *workload) (cause *workload) {
	if !w.namespace.knowsServices {
		return nil
	}
	if cause = r.linkAddress(ctx, w); w.Link != nil {
		return cause
	}
	w.address = r.unservedAddress(ctx, w)
	return r.linkAddress(ctx, w)
}

// linkAddress is like link, but ignores the mentions.
func (r *reader) linkAddress(ctx context.Context, w *workload) (cause *workload) {
	a := &w.address
	if a.empty() {
		return nil
	}
	l := &Link{Addresses: a.texts()}
	switch peers := r.peers(ctx, w.namespace, a); {
	case a.local() != "" && w.finding.pod.Spec.HostNetwork:
		l.Fact = a.local() + " is the node of the pod."
	case a.local() != "":
		l.Fact = a.local() + " is the pod itself."
	case len(peers) > 1: // the line does not show which of them failed
		return nil
	case len(peers) == 0:
		// A single word can be prose. An address with .svc is not outside the cluster.
		l.Addresses = filter(l.Addresses, func(s string) bool { return strings.ContainsAny(s, ".[") && !strings.Contains(s, ".svc") })
		if len(l.Addresses) == 0 {
			return nil
		}
	case peers[0].missing != "":
		l.Fact = peers[0].missing + " does not exist."
	case peers[0].pod != nil:
		l.Fact, cause = r.aboutPod(peers[0])
	default:
		l.Fact, cause = r.aboutService(peers[0], w)
	}
	w.Link = l
	if cause == nil || cause == w {
		return nil
	}
	// An old error, as in a Job, does not follow from a failure that began later.
	old := r.now.Sub(a.logged) > podstate.StableTime
	beganLater := cause.Status != Failing || cause.finding.since.After(a.logged)
	if old && beganLater {
		return nil
	}
	if cause.Status != Failing {
		cause.set(finding{status: ScaledToZero, reason: "scaled to 0"})
	}
	l.cause = &cause.State
	l.Cause = cause.Workload
	l.CauseNamespace = cause.Namespace
	return cause
}

// peers returns the objects with an address in a namespace. An IP address is what the program has
// really tried, so a name counts only if it does not contradict that.
func (r *reader) peers(ctx context.Context, home *namespace, a *address) (peers []peer) {
	if a.local() != "" {
		return nil
	}
	for _, ip := range a.ips {
		for _, n := range r.namespaces {
			complete := n == home || r.everywhere
			if p, ok := n.withIP(ip, a.logged); ok && complete {
				peers = append(peers, p)
			}
		}
	}
	if peers != nil {
		return peers
	}
	for _, name := range a.names {
		p, ok := r.withName(ctx, home, name)
		onlyProse := p.missing != "" && !a.unresolved
		hasIP := p.service != nil && hasClusterIP(p.service)
		contradicted := hasIP && a.ips != nil && !slices.ContainsFunc(a.ips, p.hasClusterIP)
		if ok && !onlyProse && !contradicted {
			peers = appendNew(peers, p)
		}
	}
	return peers
}

func hasClusterIP(s *corev1.Service) bool {
	return s.Spec.ClusterIP != "" && s.Spec.ClusterIP != corev1.ClusterIPNone
}

func (p peer) hasClusterIP(ip netip.Addr) bool {
	return p.service.Spec.ClusterIP == ip.String() || slices.Contains(p.service.Spec.ClusterIPs, ip.String())
}

// withIP returns the Service or the pod that had an IP address when a client logged it. A pod in
// the network of its node shares its address with other programs.
func (n *namespace) withIP(ip netip.Addr, logged time.Time) (peer, bool) {
	for _, s := range n.services {
		if p := (peer{namespace: n, service: s}); p.hasClusterIP(ip) {
			return p, true
		}
	}
	own := corev1.PodIP{IP: ip.String()}
	return n.withPod(func(p *corev1.Pod) bool {
		return slices.Contains(p.Status.PodIPs, own) && !p.Spec.HostNetwork && !p.CreationTimestamp.After(logged)
	})
}

// withPod returns the first pod that matches and has not ended.
func (n *namespace) withPod(match func(*corev1.Pod) bool) (peer, bool) {
	for _, w := range n.workloads {
		for _, p := range w.pods {
			if !hasEnded(p) && match(p) {
				return peer{namespace: n, pod: p, owner: w}, true
			}
		}
	}
	return peer{}, false
}

// withName returns the object that cluster DNS would find for a name of the form
// [pod.]service[.namespace[.svc...]] in a namespace.
func (r *reader) withName(ctx context.Context, home *namespace, name string) (peer, bool) {
	parts := strings.Split(name, ".")
	svc := slices.Index(parts, "svc")
	if svc >= 2 {
		parts = parts[:svc]
	}
	var candidates [][]string // pod, Service and namespace, in the order of the search path
	switch {
	case len(parts) == 1:
		candidates = [][]string{{"", parts[0], home.name}}
	case len(parts) == 2 && svc < 2:
		candidates = [][]string{{parts[0], parts[1], home.name}, {"", parts[0], parts[1]}}
	case len(parts) == 2:
		candidates = [][]string{{"", parts[0], parts[1]}}
	case len(parts) == 3 && (svc == 3 || r.namespaces[parts[2]] != nil):
		candidates = [][]string{parts}
	}
	for _, c := range candidates {
		p, err := r.service(ctx, c[2], c[1])
		inCluster := len(parts) == 1 || svc >= 2 || c[0] == "" && c[2] == home.name
		switch {
		case errors.Is(err, errNoService) && inCluster:
			return peer{missing: serviceName(c[1], c[2], home.name)}, true
		case err != nil:
			if inCluster {
				r.Failed("Services of other namespaces", err)
			}
		case c[0] == "":
			return p, true
		case p.service.Spec.ClusterIP == corev1.ClusterIPNone:
			if pod, ok := p.namespace.withPod(func(p *corev1.Pod) bool { return p.Spec.Hostname == c[0] && p.Spec.Subdomain == c[1] }); ok {
				return pod, true
			}
			return p, true
		}
	}
	return peer{}, false
}

var (
	errNoService = errors.New("no such Service")
	errUnknown   = errors.New("the Services are unknown")
)

// service returns a Service. It loads another namespace only if that has the Service.
func (r *reader) service(ctx context.Context, namespace, name string) (peer, error) {
	if validation.IsDNS1123Label(namespace) != nil || validation.IsDNS1123Label(name) != nil {
		return peer{}, errNoService
	}
	if key := [2]string{namespace, name}; r.namespaces[namespace] == nil && !r.everywhere {
		if _, asked := r.foreign[key]; !asked && len(r.foreign) == maxForeign {
			return peer{}, errUnknown
		} else if !asked {
			r.foreign[key] = r.loadForeign(ctx, namespace, name)
		}
		if err := r.foreign[key]; err != nil {
			return peer{}, err
		}
	}
	n := r.namespaces[namespace]
	if n == nil {
		return peer{}, errNoService
	}
	if i := slices.IndexFunc(n.services, func(s *corev1.Service) bool { return s.Name == name }); i >= 0 {
		return peer{namespace: n, service: n.services[i]}, nil
	}
	if !n.knowsServices {
		return peer{}, errUnknown
	}
	return peer{}, errNoService
}

// loadForeign loads another namespace if it has a Service, and otherwise returns errNoService.
func (r *reader) loadForeign(ctx context.Context, namespace, service string) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	_, err := r.Core.CoreV1().Services(namespace).Get(ctx, service, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return errNoService
	} else if err != nil {
		return err
	}
	return r.load(ctx, namespace)
}

// aboutPod returns what is true of a pod, and its workload if the pod fails.
func (r *reader) aboutPod(p peer) (fact string, cause *workload) {
	it := "Pod " + p.pod.Name
	if r.serves(p.pod) {
		return it + " is ready.", nil
	}
	fails := p.owner.finding.pod == p.pod || assessPod(p.pod, r.now).status == Failing
	if p.owner.Status == Failing && fails {
		return it + " fails.", p.owner
	}
	return it + " is not ready.", nil
}

// serves reports whether a pod is ready, and not only between two crashes.
func (r *reader) serves(p *corev1.Pod) bool {
	return isReady(p) && assessPod(p, r.now).status == Running
}

// aboutService returns what is true of a Service, and the workload behind it if that is the reason
// why a client gets no answer.
func (r *reader) aboutService(p peer, client *workload) (fact string, cause *workload) {
	s := p.service
	it := serviceName(s.Name, s.Namespace, client.Namespace)
	var ports []string
	var target string
	for _, port := range s.Spec.Ports {
		ports = append(ports, strconv.Itoa(int(port.Port)))
		if port.Port == client.address.port {
			target = port.TargetPort.String()
		}
	}
	switch {
	case s.Spec.Type == corev1.ServiceTypeExternalName:
		return it + " is another name for " + cli.Line(s.Spec.ExternalName) + ".", nil
	case hasClusterIP(s) && client.failsToResolve():
		return it + " has a cluster IP, so its name should resolve even without a ready pod.", nil
	case hasClusterIP(s) && client.address.port != 0 && target == "":
		return fmt.Sprintf("%s has no port %d, only %s.", it, client.address.port, some(ports)), nil
	case len(s.Spec.Selector) == 0:
		return it + " has no selector, so its endpoints are set by hand or by another program.", nil
	}
	behind := p.namespace.behind(s)
	if behind == nil {
		return selectsNothing(s, client.Namespace), nil
	}
	var ready, serving int
	for _, w := range behind {
		for _, pod := range w.pods {
			published := isReady(pod) || s.Spec.PublishNotReadyAddresses
			if selects(s, pod) && published {
				ready++
			}
			if selects(s, pod) && r.serves(pod) {
				serving++
			}
		}
	}
	if serving > 0 {
		return fmt.Sprintf("%s has %s%s.", it, words.Count(serving, "ready endpoint"), cli.Enclose(", with the target port ", target, "")), nil
	}
	fact = it + " has no ready endpoint."
	if ready > 0 {
		fact = it + " has no endpoint that stays ready."
	}
	behind = filter(behind, func(w *workload) bool { return !w.job }) // a migration often has the same labels
	if i := slices.IndexFunc(behind, func(w *workload) bool { return w.Status == Failing }); i >= 0 {
		return fact, behind[i]
	}
	wantsPods := func(w *workload) bool { return w.WantedPods > 0 || w.controller == nil }
	if len(behind) > 0 && !slices.ContainsFunc(behind, wantsPods) {
		return fact, behind[0]
	}
	return fact, nil
}

// failsToResolve reports whether a workload has failed to look up its address. An error can name
// the address in one line, and have its class from another.
func (w *workload) failsToResolve() bool {
	if c := w.explained; c != nil && c.Spec.Process.Exit != nil && c.Spec.Process.Exit.ErrorClass == "NameNotResolved" {
		return true
	}
	return w.address.unresolved
}

// selectsNothing returns the sentence about a Service without pods, for a reader of a namespace.
func selectsNothing(s *corev1.Service, home string) string {
	return fmt.Sprintf("%s selects no pod: no running pod has the labels %s.",
		serviceName(s.Name, s.Namespace, home), cli.Line(labels.Set(s.Spec.Selector).String()))
}

func serviceName(name, namespace, home string) string {
	if namespace != home {
		name += "." + namespace
	}
	return "Service " + cli.Line(name)
}
