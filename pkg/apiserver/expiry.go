// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"crypto/x509"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/dynamiccertificates"
	certutil "k8s.io/client-go/util/cert"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
	"k8s.io/klog/v2"
)

var certificateExpiry = metrics.NewGauge(&metrics.GaugeOpts{
	Name:           "coredump_apiserver_certificate_expiration_timestamp_seconds",
	Help:           "Unix time at which the current serving certificate expires. It is updated every minute.",
	StabilityLevel: metrics.ALPHA,
})

func init() { legacyregistry.MustRegister(certificateExpiry) }

// addExpiryReport reports the expiry of the serving certificate at the start, and then every
// minute. It does not affect readiness.
//
// kube-apiserver verifies the certificate when it forwards a request, but not when it checks the
// APIService (k8s.io/kube-aggregator/pkg/controllers/status/remote). The APIService therefore stays
// available while all requests fail.
func (c Config) addExpiryReport(server *genericapiserver.GenericAPIServer) error {
	serving := server.SecureServingInfo
	if serving == nil || serving.Cert == nil {
		return nil
	}
	return server.AddPostStartHook("coredump-certificate", func(hook genericapiserver.PostStartHookContext) error {
		go wait.UntilWithContext(hook, func(ctx context.Context) { reportExpiry(ctx, serving.Cert, c.Now()) }, time.Minute)
		return nil
	})
}

// reportExpiry sets the metric, and logs an error if the current certificate has expired. The
// earliest expiry in its chain counts.
func reportExpiry(ctx context.Context, serving dynamiccertificates.CertKeyContentProvider, now time.Time) {
	logger := klog.FromContext(ctx)
	pem, _ := serving.CurrentCertKeyContent()
	chain, err := certutil.ParseCertsPEM(pem)
	if err != nil {
		logger.Error(err, "Failed to parse the serving certificate")
		return
	}
	expiry := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter
	certificateExpiry.Set(float64(expiry.Unix()))
	if now.After(expiry) {
		logger.Error(nil, "The serving certificate has expired; Kubernetes cannot delete any namespace until you renew it",
			"expiry", expiry.Format(time.RFC3339))
	}
}
