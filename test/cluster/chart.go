// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"example.io/coredump/hack/images/image"
)

// chart installs the Helm chart. Only the node handler runs on the node. apiserver is a process of
// this machine, because it does not depend on the node and an emulated processor is slow.
type chart struct {
	helm   string
	system *System
}

// DeployChart is Deploy with the Helm chart and the program helm. Overlays can have only the
// component no-exits.
func DeployChart(ctx context.Context, n *Node, s *Store, bin, repo, helm string, o Overlay) (*Deployment, error) {
	c := &chart{helm: helm, system: &System{Cluster: n.Cluster, Store: s, Bin: bin, Repo: repo, port: "8443"}}
	d := &Deployment{Node: n, Store: s, install: c.install, workloads: []string{nodeHandlerWorkload}}
	if err := n.LoadPrograms(ctx, bin, image.Version); err != nil {
		return d, err
	}
	if err := c.prepare(ctx); err != nil {
		return d, err
	}
	return d, d.Apply(ctx, o)
}

// chartObjects contains the credentials of the node handler, and directs the Service to apiserver.
const chartObjects = `apiVersion: v1
kind: Secret
metadata: {name: coredump-nodehandler-s3}
stringData: {AWS_ACCESS_KEY_ID: coredump-nodehandler, AWS_SECRET_ACCESS_KEY: %s}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: outside, labels: {kubernetes.io/service-name: coredump-apiserver}}
addressType: IPv4
ports: [{name: https, port: %s}]
endpoints: [{addresses: [%s], conditions: {ready: true}}]
`

// prepare creates the namespace and chartObjects.
func (c *chart) prepare(ctx context.Context) error {
	s := c.system
	cmd := s.Cluster.Command(ctx, s.Cluster.Admin, "apply", "-n", SystemNamespace,
		"-f", filepath.Join(s.Repo, "artifacts", "base", "namespace.yaml"), "-f", "-")
	cmd.Stdin = strings.NewReader(fmt.Sprintf(chartObjects, secret("coredump-nodehandler"), s.port, NodeAddress))
	_, err := output(cmd)
	return err
}

// install installs or upgrades the release. It restarts apiserver, because the token of its service
// account ends with a release.
func (c *chart) install(ctx context.Context, o Overlay) error {
	exits := !slices.Equal(o.Components, []string{"no-exits"})
	if len(o.Components) > 0 && exits {
		return fmt.Errorf("the chart has no components %v", o.Components)
	}
	args, err := json.Marshal(o.Args)
	if err != nil {
		return err
	}
	s := c.system
	ca, err := os.ReadFile(s.Cluster.CA())
	if err != nil {
		return err
	}
	seLinux := "{}"
	if Guest.Variant() == "selinux" {
		seLinux = `{"type": "spc_t"}` // as in docs/nodes.md
	}
	_, err = s.Cluster.Helm(ctx, c.helm, "upgrade", "--install", "coredump", filepath.Join(s.Repo, "artifacts", "helm", "coredump"),
		"--set=clusterName=test,image.registry="+image.Registry, "--set-literal=store.url="+s.Store.URL(),
		"--set-json=nodehandler.extraArgs="+string(args), fmt.Sprint("--set=capture.exits=", exits),
		"--set-json=nodehandler.seLinuxOptions="+seLinux,
		"--set=apiserver.nodeSelector.node=none", // the node lacks its image
		"--set=tls.existingSecret=unused", "--set-literal=tls.caBundle="+string(ca))
	if err != nil {
		return err
	}
	s.Stop()
	_, err = s.StartAPIServer(ctx, "--bind-address="+NodeAddress)
	return err
}
