// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"net"
	"sync"

	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/dynamiccertificates"
	genericoptions "k8s.io/apiserver/pkg/server/options"
	certutil "k8s.io/client-go/util/cert"
)

// certificate returns the certificate of all servers. To generate one for each server would take
// most of the CPU time of the tests.
var certificate = sync.OnceValues(func() (dynamiccertificates.CertKeyContentProvider, error) {
	cert, key, err := certutil.GenerateSelfSignedCertKey("localhost", []net.IP{net.IPv4(127, 0, 0, 1)},
		[]string{genericapiserver.LoopbackClientServerNameOverride})
	if err != nil {
		return nil, err
	}
	return dynamiccertificates.NewStaticCertKeyContent("test", cert, key)
})

// serve lets a server use the listener, and its own client connect to it.
func serve(c *genericapiserver.Config, listener net.Listener) error {
	cert, err := certificate()
	if err != nil {
		return err
	}
	serving := genericoptions.NewSecureServingOptions()
	serving.Listener = listener
	serving.ServerCert.CertDirectory = ""
	serving.ServerCert.GeneratedCert = cert
	if err := serving.ApplyTo(&c.SecureServing); err != nil {
		return err
	}
	pem, _ := cert.CurrentCertKeyContent()
	c.LoopbackClientConfig, err = c.SecureServing.NewLoopbackClientConfig("token-of-the-server", pem)
	return err
}
