// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	"k8s.io/apiserver/pkg/authentication/authenticatorfactory"
	"k8s.io/apiserver/pkg/authentication/request/headerrequest"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/dynamiccertificates"
	certutil "k8s.io/client-go/util/cert"
	"k8s.io/klog/v2"

	"example.io/coredump/test/required"
)

func authority(t *testing.T, name string) []byte {
	_, key, err := ed25519.GenerateKey(nil) // faster than RSA
	required.NoError(t, err)
	cert, err := certutil.NewSelfSignedCACert(certutil.Config{CommonName: name}, key)
	required.NoError(t, err)
	pem, err := certutil.EncodeCertificates(cert)
	required.NoError(t, err)
	return pem
}

func TestFrontProxyWithSharedAuthorityIsRejected(t *testing.T) {
	t.Parallel()
	cluster := authority(t, "cluster")
	proxy := authority(t, "proxy")
	for _, test := range []struct {
		name            string
		clients, proxys []byte
		allowed         []string
		rejected        bool
	}{
		{"separate authorities", cluster, proxy, nil, false},
		{"one authority, names", cluster, cluster, []string{"front-proxy-client"}, false},
		{"one authority, no names", cluster, cluster, nil, true},
		{"one authority among others, no names", bytes.Join([][]byte{proxy, cluster}, nil), cluster, nil, true},
		{"no client authority", nil, proxy, nil, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := &genericapiserver.Config{SecureServing: &genericapiserver.SecureServingInfo{}}
			for _, bundle := range [][]byte{test.clients, test.proxys} {
				if bundle == nil {
					continue
				}
				content, err := dynamiccertificates.NewStaticCAContent("test", bundle)
				if err != nil {
					t.Fatal(err)
				}
				if err := c.Authentication.ApplyClientCert(content, c.SecureServing); err != nil {
					t.Fatal(err)
				}
				c.Authentication.RequestHeaderConfig = &authenticatorfactory.RequestHeaderConfig{
					CAContentProvider: content, AllowedClientNames: headerrequest.StaticStringSlice(test.allowed),
				}
			}
			if err := CheckFrontProxy(c); errors.Is(err, ErrImpersonation) != test.rejected {
				t.Errorf("got %v", err)
			}
		})
	}
	if err := CheckFrontProxy(&genericapiserver.Config{}); err != nil {
		t.Errorf("without a front proxy: %v", err)
	}
}

// lateAuthority is empty until the time at which it is loaded, like an authority of the cluster.
type lateAuthority struct {
	dynamiccertificates.CAContentProvider
	bundle []byte
	loaded time.Time
}

func (a lateAuthority) CurrentCABundleContent() []byte {
	if time.Now().Before(a.loaded) {
		return nil
	}
	return a.bundle
}

func TestSharedAuthorityOfTheClusterIsLoggedOnce(t *testing.T) {
	t.Parallel()
	cluster := authority(t, "cluster")
	for name, test := range map[string]struct {
		proxy   []byte
		allowed []string
		want    int
	}{
		"separate authorities":    {authority(t, "proxy"), nil, 0},
		"one authority, names":    {cluster, []string{"front-proxy-client"}, 0},
		"one authority, no names": {cluster, nil, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			clients := lateAuthority{bundle: cluster, loaded: time.Now().Add(time.Second)}
			proxy := lateAuthority{bundle: test.proxy, loaded: time.Now().Add(time.Minute)}
			c := &genericapiserver.Config{SecureServing: &genericapiserver.SecureServingInfo{
				ClientCA: dynamiccertificates.NewUnionCAContentProvider(clients, proxy),
			}}
			c.Authentication.RequestHeaderConfig = &authenticatorfactory.RequestHeaderConfig{
				CAContentProvider: proxy, AllowedClientNames: headerrequest.StaticStringSlice(test.allowed),
			}
			var logged []string
			logger := funcr.New(func(_, line string) { logged = append(logged, line) }, funcr.Options{})
			ctx, cancel := context.WithTimeout(klog.NewContext(t.Context(), logger), 2*time.Minute)
			defer cancel()
			reportFrontProxy(ctx, c)
			if len(logged) != test.want {
				t.Errorf("%s: reportFrontProxy logs %q, want %d lines", name, logged, test.want)
			}
		})
	}
}
