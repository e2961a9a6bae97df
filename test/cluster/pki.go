// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"
)

// validity is the lifetime of certificates. Clusters run for minutes, rarely for a day.
const validity = 7 * 24 * time.Hour

// CA signs certificates. Its own certificate is <dir>/<name>.crt.
type CA struct {
	dir  string
	cert *x509.Certificate
	key  crypto.Signer
	File string
}

// newCA creates a CA with a new key.
func newCA(dir, name string) (*CA, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	ca := &CA{dir: dir, key: key, cert: certificate(name)}
	ca.cert.IsCA = true
	ca.cert.BasicConstraintsValid = true
	ca.cert.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature
	der, err := x509.CreateCertificate(rand.Reader, ca.cert, ca.cert, key.Public(), key)
	if err != nil {
		return nil, err
	}
	ca.File = filepath.Join(dir, name+".crt")
	return ca, writePEM(ca.File, "CERTIFICATE", der)
}

// Pair contains the files of a certificate and its key.
type Pair struct{ Cert, Key string }

// Client signs a client certificate for a user and its groups.
func (ca *CA) Client(user string, groups ...string) (Pair, error) {
	t := certificate(user)
	t.Subject.Organization = groups
	t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	return ca.sign(t)
}

// Server signs a serving certificate for localhost, the addresses of Isolated, and the given DNS
// names.
func (ca *CA) Server(name string, dns ...string) (Pair, error) {
	t := certificate(name)
	t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	t.DNSNames = append(dns, "localhost")
	t.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1), net.ParseIP(serviceAddress), net.ParseIP(NodeAddress), net.ParseIP(guestAddress)}
	return ca.sign(t)
}

func (ca *CA) sign(t *x509.Certificate) (Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, err
	}
	der, err := x509.CreateCertificate(rand.Reader, t, ca.cert, key.Public(), ca.key)
	if err != nil {
		return Pair{}, err
	}
	base := filepath.Join(ca.dir, ca.cert.Subject.CommonName+"-"+fileName(t.Subject.CommonName))
	p := Pair{Cert: base + ".crt", Key: base + ".key"}
	if err := writePEM(p.Cert, "CERTIFICATE", der); err != nil {
		return Pair{}, err
	}
	return p, writeKey(p.Key, key)
}

func certificate(name string) *x509.Certificate {
	serial, _ := rand.Int(rand.Reader, big.NewInt(1<<62)) // crypto/rand has no errors since Go 1.24
	return &x509.Certificate{
		SerialNumber: serial,
		Subject:      pkix.Name{CommonName: name},
		NotBefore:    time.Now().Add(-time.Hour),
		NotAfter:     time.Now().Add(validity),
		KeyUsage:     x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment,
	}
}

func writeKey(file string, key *ecdsa.PrivateKey) error {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	return writePEM(file, "PRIVATE KEY", der)
}

func writePEM(file, kind string, der []byte) error {
	return os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600)
}

// fileName converts a user name such as system:serviceaccount:a:b to a file name.
func fileName(s string) string {
	b := []byte(s)
	for i, c := range b {
		if c == ':' || c == '/' {
			b[i] = '-'
		}
	}
	return string(b)
}
