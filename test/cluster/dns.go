// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"net"
	"strings"

	"golang.org/x/net/dns/dnsmessage"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

// startDNS resolves the names of Services for the pods of the node. Since no kube-proxy runs, the
// answer is the address of a pod, so the port of the Service and that of the pod must be equal.
// Without a ready pod, a name does not resolve, which other clusters do only for headless Services.
// The server ends with the process.
func (n *Node) startDNS(ctx context.Context) error {
	client, err := n.Cluster.FastClient() // each request to the store of quickStart needs a query
	if err != nil {
		return err
	}
	conn, err := (&net.ListenConfig{}).ListenPacket(ctx, "udp", net.JoinHostPort(NodeAddress, "53"))
	if err != nil {
		return err
	}
	go func() {
		query := make([]byte, 512) // RFC 1035, section 4.2.1
		for {
			size, sender, err := conn.ReadFrom(query)
			if err != nil {
				return
			}
			if response, err := resolve(client, query[:size]); err == nil {
				_, _ = conn.WriteTo(response, sender)
			}
		}
	}()
	return nil
}

// resolve returns the response to a DNS query.
func resolve(client kubernetes.Interface, query []byte) ([]byte, error) {
	var m dnsmessage.Message
	if err := m.Unpack(query); err != nil {
		return nil, err
	}
	if len(m.Questions) != 1 {
		return nil, errors.New("a query must have one question")
	}
	question := m.Questions[0]
	m.Response = true
	m.Authoritative = true
	m.RecursionAvailable = true
	m.Additionals = nil
	name, _ := strings.CutSuffix(question.Name.String(), ".svc.cluster.local.")
	address := endpoint(client, name)
	switch {
	case address == nil:
		m.RCode = dnsmessage.RCodeNameError
	case question.Type == dnsmessage.TypeA:
		m.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: question.Name, Class: question.Class},
			Body:   &dnsmessage.AResource{A: [4]byte(address)},
		}}
	}
	return m.Pack()
}

// endpoint returns the IPv4 address of a ready pod of the Service SERVICE.NAMESPACE, or nil.
func endpoint(client kubernetes.Interface, name string) net.IP {
	service, namespace, _ := strings.Cut(name, ".")
	if namespace == "" || strings.Contains(namespace, ".") {
		return nil
	}
	slices, err := client.DiscoveryV1().EndpointSlices(namespace).List(context.Background(), metav1.ListOptions{LabelSelector: "kubernetes.io/service-name=" + service})
	if err != nil {
		return nil
	}
	for _, s := range slices.Items {
		for _, e := range s.Endpoints {
			if e.Conditions.Ready == nil || *e.Conditions.Ready {
				return net.ParseIP(e.Addresses[0]).To4()
			}
		}
	}
	return nil
}
