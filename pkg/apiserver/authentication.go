// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"crypto/x509"
	"errors"
	"net/http"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/user"
	genericapiserver "k8s.io/apiserver/pkg/server"
	certutil "k8s.io/client-go/util/cert"
	"k8s.io/klog/v2"
)

// RejectAnonymous rejects anonymous requests, except for probes. The option of delegated
// authentication does not apply to the anonymous requests that kube-apiserver forwards.
func RejectAnonymous(next authenticator.Request) authenticator.Request {
	return authenticator.RequestFunc(func(req *http.Request) (*authenticator.Response, bool, error) {
		resp, ok, err := next.AuthenticateRequest(req)
		if err == nil && ok && resp.User.GetName() == user.Anonymous && !isProbe(req.URL.Path) {
			return nil, false, nil
		}
		return resp, ok, err
	})
}

func isProbe(path string) bool {
	for _, probe := range []string{"/livez", "/readyz", "/healthz"} {
		if path == probe || strings.HasPrefix(path, probe+"/") {
			return true
		}
	}
	return false
}

// ErrImpersonation is the error for a cluster in which every client certificate can impersonate any
// user.
var ErrImpersonation = errors.New("every client certificate of the cluster can impersonate any user: the certificate " +
	"authority of the front proxy (requestheader-client-ca-file) also signs client certificates (client-ca-file), and " +
	"requestheader-allowed-names is empty. Set --requestheader-allowed-names of kube-apiserver to the common name of its " +
	"proxy client certificate, or use a separate certificate authority for the front proxy")

// CheckFrontProxy returns ErrImpersonation if every client certificate of the cluster is accepted
// as the certificate of the front proxy, which sets the headers with the name of the user. Before
// the server runs, it knows only the authorities from flags, and not those of the cluster.
func CheckFrontProxy(c *genericapiserver.Config) error {
	proxy := c.Authentication.RequestHeaderConfig
	if proxy == nil || proxy.CAContentProvider == nil || len(proxy.AllowedClientNames.Value()) > 0 {
		return nil
	}
	if c.SecureServing == nil || c.SecureServing.ClientCA == nil {
		return nil
	}
	// ClientCA contains the certificates of both authorities. A shared certificate occurs twice.
	count := map[string]int{}
	for _, cert := range certificates(c.SecureServing.ClientCA.CurrentCABundleContent()) {
		count[string(cert.Raw)]++
	}
	for _, cert := range certificates(proxy.CAContentProvider.CurrentCABundleContent()) {
		if count[string(cert.Raw)] > 1 {
			return ErrImpersonation
		}
	}
	return nil
}

// frontProxyInterval is the time between two calls of CheckFrontProxy in a running server.
const frontProxyInterval = 5 * time.Second

// addFrontProxyReport runs reportFrontProxy with the server. It does not affect readiness: without
// the server, no namespace of the cluster could be deleted.
func (c Config) addFrontProxyReport(server *genericapiserver.GenericAPIServer) error {
	return server.AddPostStartHook("coredump-front-proxy", func(hook genericapiserver.PostStartHookContext) error {
		go reportFrontProxy(hook, &c.Generic.Config)
		return nil
	})
}

// reportFrontProxy blocks until ctx ends or CheckFrontProxy fails, and logs that error. It repeats
// the check, because the server loads the authorities of the cluster in the background, and again
// after each change (ConfigMapCAController in k8s.io/apiserver/pkg/server/dynamiccertificates).
func reportFrontProxy(ctx context.Context, c *genericapiserver.Config) {
	err := wait.PollUntilContextCancel(ctx, frontProxyInterval, true, func(context.Context) (bool, error) {
		return false, CheckFrontProxy(c)
	})
	if errors.Is(err, ErrImpersonation) {
		klog.FromContext(ctx).Error(err, "The front proxy of the cluster is configured unsafely")
	}
}

func certificates(bundle []byte) []*x509.Certificate {
	certs, err := certutil.ParseCertsPEM(bundle)
	if err != nil {
		return nil // the authenticators also reject it
	}
	return certs
}
