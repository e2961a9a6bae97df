// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"example.io/coredump/test/ports"
)

func (c *Cluster) startAPIServer(ctx context.Context) error {
	etcd := c.Server
	serving, err := c.ca.Server("kube-apiserver", "kubernetes", "kubernetes.default", "kubernetes.default.svc")
	if err != nil {
		return err
	}
	proxy, err := c.frontProxy.Client("front-proxy-client")
	if err != nil {
		return err
	}
	if c.tokens, err = c.ca.Client("service-account-tokens"); err != nil {
		return err
	}
	port, err := ports.Reserve()
	if err != nil {
		return err
	}
	address := "127.0.0.1"
	if c.Node {
		address = serviceAddress
		port = "443"
	}
	c.Server = "https://" + address + ":" + port
	args := []string{
		"--etcd-servers=" + etcd, "--bind-address=" + address, "--advertise-address=" + address, "--secure-port=" + port,
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=" + serviceRange,
		"--authorization-mode=" + cmp.Or(c.AuthorizationMode, "Node,RBAC"),
		"--client-ca-file=" + c.ca.File, "--tls-cert-file=" + serving.Cert, "--tls-private-key-file=" + serving.Key,
		"--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file=" + c.tokens.Cert,
		"--service-account-signing-key-file=" + c.tokens.Key,
		"--requestheader-client-ca-file=" + c.frontProxy.File,
		"--requestheader-extra-headers-prefix=X-Remote-Extra-", "--requestheader-group-headers=X-Remote-Group",
		"--requestheader-username-headers=X-Remote-User",
		"--proxy-client-cert-file=" + proxy.Cert, "--proxy-client-key-file=" + proxy.Key,
		"--allow-privileged=true", // as in most clusters, for node-setup
	}
	if c.Webhook != "" {
		args = append(args, "--authentication-token-webhook-version=v1", "--authentication-token-webhook-config-file="+c.Webhook,
			"--authorization-webhook-version=v1", "--authorization-webhook-config-file="+c.Webhook)
	}
	if !c.UnsafeFrontProxy {
		args = append(args, "--requestheader-allowed-names=front-proxy-client")
	}
	if c.Node {
		kubelet, err := c.ca.Client("kube-apiserver-kubelet-client", "system:masters")
		if err != nil {
			return err
		}
		args = append(args, "--enable-admission-plugins=NodeRestriction",
			"--feature-gates=ImageVolume=true", // the default since Kubernetes 1.35
			// There is no kube-proxy, so the aggregator connects directly to the pods of a Service.
			"--enable-aggregator-routing=true",
			"--kubelet-client-certificate="+kubelet.Cert, "--kubelet-client-key="+kubelet.Key, "--kubelet-certificate-authority="+c.ca.File,
			"--kubelet-preferred-address-types=InternalIP")
	} else {
		args = append(args,
			// There is no kube-proxy. A Service of type ExternalName points the aggregator to
			// localhost, which requires this flag.
			"--enable-aggregator-routing=false",
			// This plugin needs the default service account, and so the controllers. No pods run
			// here.
			"--disable-admission-plugins=ServiceAccount")
	}
	if c.AuditPolicy != "" {
		args = append(args, "--audit-policy-file="+c.AuditPolicy, "--audit-log-path="+c.AuditLog())
	}
	if c.Admin, err = c.Kubeconfig("admin", "system:masters"); err != nil {
		return err
	}
	c.apiServerArgs = args
	return c.runAPIServer(ctx)
}

// AuditLog returns the file with the events that Options.AuditPolicy selects.
func (c *Cluster) AuditLog() string { return c.file("audit.log") }

// runAPIServer starts kube-apiserver and waits until it is ready.
func (c *Cluster) runAPIServer(ctx context.Context) (err error) {
	args := c.apiServerArgs
	if c.RequestTimeout > 0 {
		args = append(slices.Clone(args), "--request-timeout="+c.RequestTimeout.String())
	}
	if c.apiServer, err = c.start("kube-apiserver", args...); err != nil {
		return err
	}
	client, err := c.Client(c.Admin)
	if err != nil {
		return err
	}
	return c.apiServer.WaitFor(ctx, func(ctx context.Context) error {
		_, err := client.Discovery().RESTClient().Get().AbsPath("/readyz").DoRaw(ctx)
		return err
	})
}

// RestartAPIServer kills kube-apiserver and starts it again at the same address with the given
// --request-timeout (0 is its default). It waits until the server is ready.
func (c *Cluster) RestartAPIServer(ctx context.Context, requestTimeout time.Duration) error {
	c.apiServer.Kill()
	c.processes = slices.DeleteFunc(c.processes, func(p *Process) bool { return p == c.apiServer })
	c.RequestTimeout = requestTimeout
	return c.runAPIServer(ctx)
}
