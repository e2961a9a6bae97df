// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	azpolicy "github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"
	logsapi "k8s.io/component-base/logs/api/v1"

	"example.io/coredump/cmd/gc/app"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/azblob"
	"example.io/coredump/pkg/storage/drivers/file"
	"example.io/coredump/pkg/storage/drivers/gcs"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

func TestGCRemovesANamedCrashAndANamespaceFromEachKindOfStore(t *testing.T) {
	for server, start := range servers {
		t.Run(server, func(t *testing.T) {
			s := start(t, "cluster/east/")
			checkRemoval(t, s.as(t, nodehandler).Bucket(), s.as(t, gc).Bucket())
		})
	}
	// These have no accounts.
	for name, open := range map[string]func(*testing.T) (storage.Bucket, error){"file": openFile, "Google": openGoogle, "Azure": openAzure} {
		t.Run(name, func(t *testing.T) {
			b, err := open(t)
			required.NoError(t, err)
			checkRemoval(t, b, b)
		})
	}
}

func openFile(t *testing.T) (storage.Bucket, error) { return file.Open(t.TempDir(), file.Options{}) }

func openGoogle(t *testing.T) (storage.Bucket, error) {
	s := storagetest.StartGCS(t)
	s.CreateBucket(bucket)
	return gcs.Open(t.Context(), gcs.Options{Bucket: bucket, Endpoint: s.Endpoint, Transfer: storagetest.Transfer()})
}

func openAzure(t *testing.T) (storage.Bucket, error) {
	a := storagetest.StartAzurite(t)
	t.Setenv("AZURE_STORAGE_KEY", a.Key)
	opts := azblob.Options{Account: a.Account, Container: bucket, Endpoint: a.URL(), Transfer: storagetest.Transfer()}
	opts.CAFile = a.CAFile
	key, err := container.NewSharedKeyCredential(a.Account, a.Key)
	required.NoError(t, err)
	pem, err := os.ReadFile(a.CAFile)
	required.NoError(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	var options container.ClientOptions
	options.Transport = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}}}
	options.PerCallPolicies = []azpolicy.Policy{versionOfDriver{}}
	client, err := container.NewClientWithSharedKeyCredential(a.URL()+"/"+bucket, key, &options)
	required.NoError(t, err)
	_, err = client.Create(t.Context(), nil)
	required.NoError(t, err)
	return azblob.Open(opts)
}

// versionOfDriver sends the service version that the driver has set for signatures. Azurite can be
// older than the SDK.
type versionOfDriver struct{}

func (versionOfDriver) Do(req *azpolicy.Request) (*http.Response, error) {
	maps.Copy(req.Raw().Header, http.Header{"x-ms-version": {sas.Version}})
	return req.Next()
}

// checkRemoval stores two exits and a crash with a dump, and lets gc remove all but the first.
// It then lets gc erase that one and a further crash by their namespaces.
func checkRemoval(t *testing.T, node, b storage.Bucket) {
	t.Helper()
	logsapi.ReapplyHandling = logsapi.ReapplyHandlingIgnoreUnchanged // gc runs several times in this process
	keys := func() (keys []string) {
		for obj, err := range b.List(t.Context(), "", "") {
			required.NoError(t, err)
			keys = append(keys, obj.Key)
		}
		return keys
	}
	other, c := storagetest.Exit("shop", "1", "web-0", time.Now().Add(-time.Minute))
	storagetest.PutExit(t, node, other, c, "harmless")
	want := keys()
	k, exit := storagetest.Exit("shop", "1", "web-0", time.Now())
	storagetest.PutExit(t, node, k, exit, "password")
	for _, name := range []string{exit.Name, putCrashWithDump(t, node)} {
		var out bytes.Buffer
		a := &app.App{Out: &out, Err: &out, OpenBucket: func(context.Context, string) (storage.Bucket, error) { return b, nil }}
		for _, want := range []int{0, 2} { // then the name is unknown
			if code := a.Run(t.Context(), []string{"--remove-crash=shop/" + name}); code != want {
				t.Errorf("gc exits with %d, want %d:\n%s", code, want, &out)
			}
		}
	}
	if got := keys(); !slices.Equal(got, want) {
		t.Errorf("the objects %q remain, want those of the other crash: %q", got, want)
	}
	putCrashWithDump(t, node)
	var out bytes.Buffer
	a := &app.App{Out: &out, Err: &out, OpenBucket: func(context.Context, string) (storage.Bucket, error) { return b, nil }}
	uid := storagetest.Record(storage.Key{ID: other.ID}, 0).Spec.NamespaceUID
	for _, want := range []int{0, 1} { // then they have no data
		if code := a.Run(t.Context(), []string{"--remove-namespace=shop/1,shop/" + uid}); code != want || len(keys()) > 0 {
			t.Errorf("gc exits with %d and leaves %q, want %d and nothing:\n%s", code, keys(), want, &out)
		}
	}
}

// putCrashWithDump stores a dump and both records of its crash, and returns its name.
func putCrashWithDump(t *testing.T, b storage.Bucket) string {
	t.Helper()
	k := storage.Key{Namespace: "shop", Pod: "web-0", Container: "app", ID: storage.NewID(time.Now(), "dump")}
	d := storagetest.Record(k, 0)
	c := d.PodCrash()
	key := storage.CrashKey{Namespace: k.Namespace, Owner: c.Spec.NamespaceUID, ID: k.ID, PodHash: storage.HashPod(k.Pod)}
	dumps := storage.NewDumps(b)
	c.Status.Core.State = v1alpha1.CorePending
	required.NoError(t, dumps.Crashes().Put(t.Context(), key, c))
	body := storage.Body{Reader: strings.NewReader("core"), Codec: storage.CodecZstd}
	required.NoError(t, dumps.Commit(t.Context(), k, body, func(storage.Object) (*v1alpha1.CoreDump, error) { return d, nil }))
	c.Status.Core.State = v1alpha1.CoreStored
	required.NoError(t, dumps.Crashes().PutCore(t.Context(), key, c))
	return k.Name()
}
