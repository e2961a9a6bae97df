// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package httpstore

import (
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

// Client returns an HTTP client with the options. It returns the bytes of the store as they are: it
// does not request or remove a compression.
func (t *Transfer) Client() (*stall.Client, error) {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.DialContext = (&net.Dialer{Timeout: min(ConnectTimeout, t.Timeout)}).DialContext
	transport.OnProxyConnectResponse = RefusedConnect
	transport.MaxIdleConnsPerHost = MaxIdle
	transport.DisableCompression = true
	if t.CAFile != "" {
		roots, err := Roots(t.CAFile)
		if err != nil {
			return nil, err
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
	return &stall.Client{Doer: &http.Client{Transport: transport}, Timeout: t.Timeout}, nil
}

// Roots returns the CA certificates of the system and those in a PEM file.
func Roots(file string) (*x509.CertPool, error) {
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
