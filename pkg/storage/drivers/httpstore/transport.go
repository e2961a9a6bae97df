// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package httpstore

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/stall"
)

// ConnectTimeout limits the TCP handshake.
const ConnectTimeout = 10 * time.Second

// MaxIdle is the number of connections that stay open for the next requests. It covers the records
// and the namespaces that lists read at the same time.
const MaxIdle = 64

// maxIdleTime is the longest time for which an unused connection stays open, as in
// http.DefaultTransport.
const maxIdleTime = 90 * time.Second

// Client returns an HTTP client with the options. It returns the bytes of the store as they are: it
// does not request or remove a compression.
func (t *Transfer) Client() (*stall.Client, error) {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.DisableCompression = true
	if err := t.Configure(transport); err != nil {
		return nil, err
	}
	return &stall.Client{Doer: &http.Client{Transport: transport}, Timeout: t.Timeout}, nil
}

// Configure applies the options to an unused transport for a store or its token service.
//
// The transport then uses only HTTP/1.1. With HTTP/2, which Cloud Storage offers, all requests
// share one connection. They would share its rate limit, and all fail while it is silent.
func (t *Transfer) Configure(transport *http.Transport) error {
	transport.DialContext = (&net.Dialer{Timeout: min(ConnectTimeout, t.Timeout)}).DialContext
	transport.OnProxyConnectResponse = refusedConnect
	transport.MaxIdleConnsPerHost = MaxIdle
	// Connections often go silent together. When a request on one of them times out, the idle ones
	// have been closed, so the retry gets a new one.
	transport.IdleConnTimeout = min(maxIdleTime, t.Timeout)

	transport.Protocols = new(http.Protocols)
	transport.Protocols.SetHTTP1(true)
	transport.TLSClientConfig = cmp.Or(transport.TLSClientConfig, &tls.Config{})
	// A clone of a transport offers "h2" here, regardless of Protocols.
	transport.TLSClientConfig.NextProtos = nil
	if t.CAFile == "" {
		return nil
	}
	roots, err := loadRoots(t.CAFile)
	transport.TLSClientConfig.RootCAs = roots
	return err
}

// loadRoots returns the CA certificates of the system and those in a PEM file.
func loadRoots(file string) (*x509.CertPool, error) {
	pem, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	pool, err := x509.SystemCertPool()
	if err != nil {
		return nil, err
	}
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%w CA file %s: the file contains no PEM certificate", storage.ErrInvalid, file)
	}
	return pool, nil
}
