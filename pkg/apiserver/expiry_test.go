// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apiserver/pkg/server/dynamiccertificates"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"

	"example.io/coredump/test/required"
)

// certificateWithExpiry returns the certificate of all servers, and the time at which it expires.
func certificateWithExpiry(t *testing.T) (dynamiccertificates.CertKeyContentProvider, time.Time) {
	t.Helper()
	serving, err := certificate()
	required.NoError(t, err)
	pair, err := tls.X509KeyPair(serving.CurrentCertKeyContent())
	required.NoError(t, err)
	return serving, pair.Leaf.NotAfter
}

func TestServerWithExpiredCertificateIsReadyAndExportsTheExpiry(t *testing.T) {
	_, expiry := certificateWithExpiry(t)
	certificateExpiry.Set(0) // earlier servers have set it
	f := start(t, func(c *Config) { c.Now = func() time.Time { return expiry.Add(time.Hour) } })
	want := fmt.Sprintf("coredump_apiserver_certificate_expiration_timestamp_seconds %g\n", float64(expiry.Unix()))
	f.eventually("the metric "+want, func() bool {
		_, _, body := f.try("admin", "GET", "/metrics")
		return strings.Contains(string(body), want)
	})
}

func TestOnlyAnExpiredCertificateIsLogged(t *testing.T) {
	serving, expiry := certificateWithExpiry(t)
	var log strings.Builder
	ctx := klog.NewContext(t.Context(), textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(&log))))

	reportExpiry(ctx, serving, expiry)
	if log.Len() > 0 {
		t.Errorf("the log for a valid certificate is %q, want nothing", log.String())
	}
	reportExpiry(ctx, serving, expiry.Add(time.Second))
	for _, want := range []string{"certificate has expired", expiry.Format(time.RFC3339)} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log for an expired certificate is %q, want %q in it", log.String(), want)
		}
	}
}

func TestCertificateExpiresWithItsChain(t *testing.T) {
	serving, expiry := certificateWithExpiry(t)
	public, private, err := ed25519.GenerateKey(rand.Reader)
	required.NoError(t, err)
	authority := &x509.Certificate{NotAfter: expiry.Add(-time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, authority, authority, public, private)
	required.NoError(t, err)
	chain, key := serving.CurrentCertKeyContent()
	chain = slices.Concat(chain, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	serving, err = dynamiccertificates.NewStaticCertKeyContent("chain", chain, key)
	required.NoError(t, err)
	var log strings.Builder
	ctx := klog.NewContext(t.Context(), textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(&log))))

	reportExpiry(ctx, serving, expiry)
	if want := authority.NotAfter.Format(time.RFC3339); !strings.Contains(log.String(), want) {
		t.Errorf("the log is %q, want the expiry of the authority, %s", log.String(), want)
	}
}
