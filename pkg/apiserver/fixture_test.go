// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"
	genericapiserver "k8s.io/apiserver/pkg/server"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/inflight"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/pkg/storage/storagetest"
)

const api = "/apis/coredump.example.io/v1alpha1"

// The resources of the namespace shop.
const (
	shopDumps   = api + "/namespaces/shop/coredumps"
	shopPods    = api + "/namespaces/shop/coredumpendpoints"
	shopCrashes = api + "/namespaces/shop/podcrashes"
	shopGroups  = api + "/namespaces/shop/crashgroups"
)

// now is the time of the server in tests.
var now = time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)

// grant is a permission like in RBAC. An empty namespace or name means all of them.
type grant struct{ user, verb, resource, namespace, name string }

// fixture is a server that listens on the loopback interface, with a bucket in memory. The
// bearer token of a request is the name of the user.
type fixture struct {
	t      testing.TB
	store  *storagetest.Faulty
	dumps  *storage.Dumps
	kube   *namespaces
	grants atomic.Pointer[[]grant]
	checks atomic.Pointer[[]authorizer.AttributesRecord] // authorization checks, except those of the generic API server
	server *genericapiserver.GenericAPIServer
	url    string
	stop   context.CancelFunc
	ended  chan struct{} // closed when the server has ended
	client *http.Client  // HTTP/2
	// crashContext is the context of the dumps that put stores.
	crashContext contextarchive.Archive
}

// start starts a server with the namespaces shop (UID shop-1) and bank (UID bank-1). The user admin
// has all permissions.
func start(t testing.TB, change ...func(*Config)) *fixture {
	t.Helper()
	bucket := &storagetest.Memory{Checksums: true}
	f := &fixture{t: t, store: &storagetest.Faulty{Bucket: bucket}, dumps: storage.NewDumps(bucket),
		ended: make(chan struct{})}
	f.kube = newNamespaces(t, namespace("shop", "shop-1"), namespace("bank", "bank-1"))
	f.allow()

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f.url = "https://" + listener.Addr().String()
	c := Config{
		Generic: NewGenericConfig(), Bucket: f.store, Namespaces: f.kube.Namespaces(),
		DownloadLimits: inflight.Limits{Total: 4, PerUser: 4}, StallTimeout: time.Minute, CompressWorkers: 2,
		DrainTimeout: time.Minute, StoreStartTimeout: time.Minute,
		WatchInterval: 20 * time.Millisecond, RecordCacheSize: 8 << 20,
		Now: func() time.Time { return now },
	}
	if err := serve(&c.Generic.Config, listener); err != nil {
		t.Fatal(err)
	}
	c.Generic.SkipOpenAPIInstallation = true // takes longer than most tests; see withOpenAPI
	c.Generic.Authentication.Authenticator = RejectAnonymous(authenticator.RequestFunc(authenticate))
	c.Generic.Authorization.Authorizer = authorizer.AuthorizerFunc(f.authorize)
	for _, f := range change {
		f(&c)
	}
	f.server, err = New(c)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	f.stop = cancel
	go func() {
		defer close(f.ended)
		if err := f.server.PrepareRun().RunWithContext(ctx); err != nil {
			t.Errorf("the server ended with %v", err)
		}
	}()
	f.client = &http.Client{Transport: transport(t, true)}
	t.Cleanup(func() {
		cancel()
		<-f.ended
	})
	f.eventually("ready", func() bool { code, _, _ := f.try("admin", "GET", "/readyz"); return code == http.StatusOK })
	return f
}

// withOpenAPI is an option of start.
func withOpenAPI(c *Config) { c.Generic.SkipOpenAPIInstallation = false }

// transport returns a transport that does not verify the certificate of the server. Its connections
// end with the test. Otherwise, the server would wait for a second before it ends.
func transport(t testing.TB, http2 bool) *http.Transport {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
		if err == nil {
			context.AfterFunc(t.Context(), func() { _ = conn.Close() })
		}
		return conn, err
	}
	return &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: http2,
		DisableCompression: true, DialContext: dial}
}

func authenticate(req *http.Request) (*authenticator.Response, bool, error) {
	token, ok := strings.CutPrefix(req.Header.Get("Authorization"), "Bearer ")
	if !ok {
		return &authenticator.Response{User: &user.DefaultInfo{Name: user.Anonymous}}, true, nil
	}
	return &authenticator.Response{User: &user.DefaultInfo{Name: token, UID: "uid-of-" + token}}, true, nil
}

// allow replaces all grants.
func (f *fixture) allow(grants ...grant) {
	f.grants.Store(&grants)
	f.checks.Store(&[]authorizer.AttributesRecord{})
}

func (f *fixture) authorize(ctx context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	resource := a.GetResource()
	if a.GetSubresource() != "" {
		resource += "/" + a.GetSubresource()
	}
	if !a.IsResourceRequest() || a.GetUser().GetName() == "admin" || a.GetUser().GetName() == user.APIServerUser {
		return authorizer.DecisionAllow, "", nil
	}
	if info, _ := request.RequestInfoFrom(ctx); info.Namespace != a.GetNamespace() ||
		info.Subresource != a.GetSubresource() {
		checks := append(*f.checks.Load(), a.(authorizer.AttributesRecord))
		f.checks.Store(&checks)
	}
	for _, g := range *f.grants.Load() {
		if g.user == a.GetUser().GetName() && g.verb == a.GetVerb() && g.resource == resource &&
			(g.namespace == "" || g.namespace == a.GetNamespace()) && (g.name == "" || g.name == a.GetName()) {
			return authorizer.DecisionAllow, "RBAC: allowed by a grant", nil
		}
	}
	return authorizer.DecisionNoOpinion, "", nil
}

// eventually waits until ok returns true.
func (f *fixture) eventually(what string, ok func() bool) {
	f.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			f.t.Fatalf("timeout while waiting for %s", what)
		}
	}
}

// put stores a dump of a process that crashed the given number of minutes ago. The UID of the
// namespace is <ns>-1.
func (f *fixture) put(ns, pod, container string, minutes int, core []byte,
	change ...func(*v1alpha1.CoreDump)) storage.Key {
	f.t.Helper()
	at := now.Add(-time.Duration(minutes) * time.Minute)
	sum := sha256.Sum256(core)
	rec := &v1alpha1.CoreDump{
		Spec: v1alpha1.CoreDumpSpec{
			PodName: pod, PodUID: pod + "-uid", NamespaceUID: ns + "-1", ContainerName: container, NodeName: "node-1",
			Process: v1alpha1.Process{Executable: "/usr/bin/server", PID: int64(minutes), Signal: 11,
				SignalName: "SIGSEGV", Time: metav1.NewTime(at)},
		},
		Status: v1alpha1.CoreDumpStatus{Size: int64(len(core)), Codec: "zst", SHA256: hex.EncodeToString(sum[:])},
	}
	rec.Labels = map[string]string{"app": pod}
	for _, c := range change {
		c(rec)
	}
	k := storage.Key{Namespace: ns, Pod: pod, Container: container,
		ID: storage.NewID(at, ns, pod, container, rec.Spec.PodUID, fmt.Sprint(rec.Spec.Process.PID))}
	var body bytes.Buffer
	w, err := storage.Codec(rec.Status.Codec).NewWriter(&body, 1)
	if err != nil {
		f.t.Fatal(err)
	}
	if _, err := w.Write(core); err != nil {
		f.t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		f.t.Fatal(err)
	}
	err = f.dumps.Commit(f.t.Context(), k,
		storage.Body{Reader: &body, Codec: storage.Codec(rec.Status.Codec),
			Context: f.crashContext}, func(o storage.Object) (*v1alpha1.CoreDump, error) {
			rec.Status.StoredSize = o.Size
			return rec, nil
		})
	if err != nil {
		f.t.Fatal(err)
	}
	return k
}

// do sends a request. header contains alternating names and values. The caller must close the body
// of the response.
func (f *fixture) do(client *http.Client, user, method, path string, header ...string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(f.t.Context(), method, f.url+path, nil)
	if err != nil {
		return nil, err
	}
	if user != "" {
		req.Header.Set("Authorization", "Bearer "+user)
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	return client.Do(req)
}

// try sends a request and reads the response. The status code is 0 if the response is incomplete.
func (f *fixture) try(user, method, path string, header ...string) (int, http.Header, []byte) {
	resp, err := f.do(f.client, user, method, path, header...)
	if err != nil {
		return 0, nil, []byte(err.Error())
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, resp.Header, []byte(err.Error())
	}
	return resp.StatusCode, resp.Header, data
}

// get reads an API object.
func (f *fixture) get(user, path string, into any, header ...string) {
	f.t.Helper()
	code, _, data := f.try(user, "GET", path, header...)
	if code != http.StatusOK {
		f.t.Fatalf("GET %s as %s: %d %s", path, user, code, data)
	}
	if err := json.Unmarshal(data, into); err != nil {
		f.t.Fatalf("GET %s: %v in %s", path, err, data)
	}
}

// fails sends a request and expects a Status with the code and a message that contains all parts.
func (f *fixture) fails(user, path string, code int, parts ...string) (metav1.Status, http.Header) {
	f.t.Helper()
	got, header, data := f.try(user, "GET", path)
	var s metav1.Status
	if err := json.Unmarshal(data, &s); err != nil || s.Kind != "Status" || s.Status != metav1.StatusFailure ||
		int(s.Code) != got {
		f.t.Fatalf("GET %s as %s: got %d without a Status: %.300q", path, user, got, data)
	}
	if got != code {
		f.t.Errorf("GET %s as %s: %d %s, want %d", path, user, got, s.Message, code)
	}
	for _, part := range parts {
		if !strings.Contains(s.Message, part) {
			f.t.Errorf("GET %s as %s: message %q does not contain %q", path, user, s.Message, part)
		}
	}
	return s, header
}

// names lists CoreDumps and returns their names as <namespace>/<name>.
func (f *fixture) names(user, path string) []string {
	f.t.Helper()
	var list v1alpha1.CoreDumpList
	f.get(user, path, &list)
	names := []string{}
	for _, d := range list.Items {
		names = append(names, d.Namespace+"/"+d.Name)
	}
	return names
}

func namesOf(keys ...storage.Key) []string {
	names := []string{}
	for _, k := range keys {
		names = append(names, k.Namespace+"/"+k.Name())
	}
	return names
}
