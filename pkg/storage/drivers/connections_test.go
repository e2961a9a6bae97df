// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package drivers

import (
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// TestMain makes the certificate of httptest a root of the system, which Go reads only once.
func TestMain(m *testing.M) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	file, err := os.CreateTemp("", "roots")
	if err != nil {
		log.Fatal(err)
	}
	defer os.Remove(file.Name())
	certificate := &pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}
	if err := errors.Join(pem.Encode(file, certificate), file.Close(), os.Setenv("SSL_CERT_FILE", file.Name())); err != nil {
		log.Print(err)
	}
	m.Run()
}

// tlsStore is a store and a token service for all drivers. It offers HTTP/2 and HTTP/1.1, as
// storage.googleapis.com does.
type tlsStore struct {
	*httptest.Server
	t *testing.T

	// The connections with numbers up to lastSilent get no responses.
	connections, lastSilent atomic.Int64
	// Downloads wait until arrived is done.
	arrived sync.WaitGroup
	// clients contains the addresses from which downloads came.
	clients sync.Map
}

func startTLSStore(t *testing.T) *tlsStore {
	s := &tlsStore{t: t}
	s.Server = httptest.NewUnstartedServer(s)
	s.Listener = silencingListener{s.Listener, s}
	s.EnableHTTP2 = true
	s.TLS = &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
	s.StartTLS()
	t.Cleanup(s.Close)

	t.Setenv("AZURE_STORAGE_KEY", "a2V5")
	t.Setenv("AWS_CA_BUNDLE", "") // it replaces the roots of the system
	useWebIdentity(t, s.URL+"/sts")
	key, err := serviceAccountKey()
	required.NoError(t, err)
	account, err := json.Marshal(map[string]string{"type": "service_account", "client_email": "node",
		"token_uri":   s.URL + "/token",
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))})
	required.NoError(t, err)
	setenvFile(t, "GOOGLE_APPLICATION_CREDENTIALS", account)
	return s
}

var serviceAccountKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// useWebIdentity makes the S3 driver request its credentials from STS at a URL.
func useWebIdentity(t *testing.T, url string) {
	new(storagetest.S3).SetenvOf(t, "", "")
	t.Setenv("AWS_REGION", "us-east-1")
	t.Setenv("AWS_ROLE_ARN", "arn:aws:iam::1111:role/node")
	t.Setenv("AWS_ENDPOINT_URL_STS", url)
	setenvFile(t, "AWS_WEB_IDENTITY_TOKEN_FILE", []byte("token"))
}

// useContainerCredentials makes the S3 driver request its credentials at a URL, as with EKS Pod
// Identity.
func useContainerCredentials(t *testing.T, url string) {
	new(storagetest.S3).SetenvOf(t, "", "")
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", "")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", url)
}

func setenvFile(t *testing.T, name string, content []byte) {
	file := filepath.Join(t.TempDir(), "file")
	required.NoError(t, os.WriteFile(file, content, 0o600))
	t.Setenv(name, file)
}

func (s *tlsStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.ProtoMajor != 1 {
		s.t.Errorf("%s %s uses %s, want HTTP/1.1", r.Method, r.URL.Path, r.Proto)
	}
	switch strings.TrimSuffix(r.URL.Path, "/") {
	case "/token":
		_, _ = io.WriteString(w, `{"access_token": "token", "token_type": "Bearer", "expires_in": 3600}`)
	case "/container-credentials":
		_, _ = io.WriteString(w, `{"AccessKeyId": "id", "SecretAccessKey": "secret"}`)
	case "/sts":
		_, _ = io.WriteString(w, `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
			<AccessKeyId>id</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>token</SessionToken>
			<Expiration>`+time.Now().Add(time.Hour).UTC().Format(time.RFC3339)+`</Expiration>
			</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
	default:
		s.clients.Store(r.RemoteAddr, true)
		if strings.HasSuffix(r.URL.Path, "together") {
			s.arrived.Done()
			s.arrived.Wait()
		}
		w.Header().Set("X-Ms-Request-Id", "id")
		r.Header.Set("Range", cmp.Or(r.Header.Get("X-Ms-Range"), r.Header.Get("Range")))
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader("core"))
	}
}

// downloadTogether requests n pieces, which the store answers when all have arrived.
func (s *tlsStore) downloadTogether(b storage.Bucket, n int) {
	s.arrived.Add(n)
	var downloads sync.WaitGroup
	for range n {
		downloads.Go(func() {
			if err := download(s.t, b, "ns/together"); err != nil {
				s.t.Errorf("a download of %d at the same time returns %v, want its piece", n, err)
			}
		})
	}
	downloads.Wait()
}

func download(t *testing.T, b storage.Bucket, key string) error {
	body, err := b.Open(t.Context(), key, "", 1, 2)
	if err != nil {
		return err
	}
	defer body.Close()
	_, err = io.ReadAll(body)
	return err
}

type silencingListener struct {
	net.Listener
	store *tlsStore
}

func (l silencingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return silencingConn{c, l.store, l.store.connections.Add(1)}, err
}

type silencingConn struct {
	net.Conn
	store  *tlsStore
	number int64
}

func (c silencingConn) Write(p []byte) (int, error) {
	if c.number <= c.store.lastSilent.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// pieces is the number of requests that a large download sends at the same time.
const pieces = 6

// Stores limit the rate of each connection.
func TestPiecesOfADownloadHaveTheirOwnConnections(t *testing.T) {
	for _, p := range []protocol{ofS3, ofGCS, ofAzure} {
		for roots, parameter := range map[string]string{"system": "", "ca-file": "&ca-file=" + os.Getenv("SSL_CERT_FILE")} {
			t.Run(p.url+" "+roots, func(t *testing.T) {
				s := startTLSStore(t)
				b, err := Open(t.Context(), p.url+"?endpoint="+s.URL+parameter)
				required.NoError(t, err)
				required.NoError(t, download(t, b, "ns/first"))
				s.downloadTogether(b, pieces)
				n := 0
				for range s.clients.Range {
					n++
				}
				if n < pieces {
					t.Errorf("%d pieces use %d connections, want one each", pieces, n)
				}
			})
		}
	}
}

// A firewall or a NAT gateway that loses its state drops the packets of all open connections.
func TestRequestSucceedsAfterAllConnectionsWentSilent(t *testing.T) {
	for _, p := range []protocol{ofS3, ofGCS, ofAzure} {
		t.Run(p.url, func(t *testing.T) {
			s := startTLSStore(t)
			b, err := Open(t.Context(), p.url+"?timeout=2s&endpoint="+s.URL)
			required.NoError(t, err)
			s.downloadTogether(b, pieces) // more than the attempts of a request
			s.lastSilent.Store(s.connections.Load())
			if err := download(t, b, "ns/key"); err != nil {
				t.Errorf("the download returns %v, want a retry on a new connection", err)
			}
		})
	}
}

func TestS3RetriesAfterATokenServiceWentSilent(t *testing.T) {
	for path, use := range map[string]func(*testing.T, string){
		"/sts": useWebIdentity, "/container-credentials": useContainerCredentials,
	} {
		t.Run(path, func(t *testing.T) {
			s := startTLSStore(t)
			var requests atomic.Int64
			service := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if requests.Add(1) == 1 {
					<-t.Context().Done()
				}
				s.ServeHTTP(w, r)
			}))
			service.EnableHTTP2 = true
			service.TLS = s.TLS
			service.StartTLS()
			t.Cleanup(service.Close)
			use(t, service.URL+path)
			b, err := Open(t.Context(), "s3://bucket?timeout=2s&endpoint="+s.URL)
			required.NoError(t, err)
			if err := download(t, b, "ns/key"); err != nil {
				t.Errorf("the download returns %v, want a second request for credentials", err)
			}
		})
	}
}
