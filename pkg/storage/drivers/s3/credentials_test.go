// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// guarded returns a bucket that accepts only the access key in accepted, and rejects others with
// the error code.
func guarded(t *testing.T, accepted *atomic.Value, code string) *Bucket {
	t.Helper()
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		switch {
		case !strings.Contains(r.Header.Get("Authorization"), "Credential="+accepted.Load().(string)+"/"):
			status := http.StatusForbidden
			if code == "ExpiredToken" {
				status = http.StatusBadRequest
			}
			fail(w, status, code) // the response to a HEAD request has no body
		case r.Method == http.MethodPost:
			_, _ = io.WriteString(w, `<DeleteResult></DeleteResult>`)
		case r.URL.Query().Has("list-type"):
			_, _ = io.WriteString(w, `<ListBucketResult></ListBucketResult>`)
		default:
			w.Header().Set("ETag", `"0"`)
			w.Header().Set("Content-Length", "0")
			w.Header().Set("Last-Modified", "Sat, 29 Feb 2020 12:00:00 GMT")
			w.Header().Set("X-Amz-Checksum-Crc64nvme", r.Header.Get("X-Amz-Checksum-Crc64nvme"))
		}
	})
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	b.store.opts.Attempts = 2
	return b
}

func writeFile(t *testing.T, name, data string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(data), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestCredentialsAreReloadedAfterRejection(t *testing.T) {
	for source, write := range map[string]func(t *testing.T, dir, id string){
		"a mounted Secret": func(t *testing.T, dir, id string) {
			writeFile(t, filepath.Join(dir, "AWS_ACCESS_KEY_ID"), id+"\n")
			writeFile(t, filepath.Join(dir, "AWS_SECRET_ACCESS_KEY"), "secret of "+id)
		},
		"a file of the AWS SDKs": func(t *testing.T, dir, id string) {
			text := "[default]\naws_access_key_id = " + id + "\naws_secret_access_key = x\n"
			writeFile(t, filepath.Join(dir, "credentials"), text)
		},
	} {
		for operation, request := range map[string]func(b *Bucket) error{
			"ping": func(b *Bucket) error { return b.Ping(t.Context()) },
			"stat": func(b *Bucket) error { _, err := b.Stat(t.Context(), "ns/key"); return err },
			"put": func(b *Bucket) error {
				_, err := b.Put(t.Context(), "ns/key", strings.NewReader("core"), storage.PutOptions{})
				return err
			},
			"delete": func(b *Bucket) error { _, err := b.Delete(t.Context(), "ns/key"); return err },
		} {
			for _, code := range []string{"InvalidAccessKeyId", "ExpiredToken"} {
				t.Run(operation+" with "+source+" after "+code, func(t *testing.T) {
					var accepted atomic.Value
					accepted.Store("old")
					opts := guarded(t, &accepted, code).store.opts
					dir := t.TempDir()
					t.Setenv(CredentialsDirEnv, dir)
					t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(dir, "credentials"))
					write(t, dir, "old")
					b := open(t, opts)
					if err := request(b); err != nil {
						t.Fatal(err)
					}
					write(t, dir, "new")
					accepted.Store("new")
					if err := request(b); err != nil {
						t.Errorf("after the renewal: %v", err)
					}
				})
			}
		}
	}
}

func TestSecretCreatedLaterIsUsed(t *testing.T) {
	var accepted atomic.Value
	accepted.Store("id")
	opts := guarded(t, &accepted, "InvalidAccessKeyId").store.opts
	dir := t.TempDir()
	t.Setenv(CredentialsDirEnv, dir)
	b := open(t, opts)
	if err := b.Ping(t.Context()); !errors.Is(err, storage.ErrCredentials) {
		t.Errorf("without credentials: got %v", err)
	}
	writeFile(t, filepath.Join(dir, "AWS_ACCESS_KEY_ID"), "id")
	writeFile(t, filepath.Join(dir, "AWS_SECRET_ACCESS_KEY"), "secret")
	_ = b.Ping(t.Context()) // loads the credentials
	if err := b.Ping(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestEnvironmentCredentialsOverrideMountedSecret(t *testing.T) {
	var accepted atomic.Value
	accepted.Store("environment")
	opts := guarded(t, &accepted, "InvalidAccessKeyId").store.opts
	dir := t.TempDir()
	t.Setenv(CredentialsDirEnv, dir)
	writeFile(t, filepath.Join(dir, "AWS_ACCESS_KEY_ID"), "file")
	writeFile(t, filepath.Join(dir, "AWS_SECRET_ACCESS_KEY"), "secret")
	t.Setenv("AWS_ACCESS_KEY_ID", "environment")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	if err := open(t, opts).Ping(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestPingDistinguishesInvalidCredentialsFromDeniedList(t *testing.T) {
	for code, want := range map[string]bool{
		"AccessDenied": false, "InvalidAccessKeyId": true, "SignatureDoesNotMatch": true, "ExpiredToken": true,
	} {
		b := answering(t, func(w http.ResponseWriter, _ *http.Request) { fail(w, 403, code) })
		err := b.Ping(t.Context())
		if !errors.Is(err, storage.ErrDenied) || errors.Is(err, storage.ErrCredentials) != want {
			t.Errorf("%s: got %v", code, err)
		}
	}
}

func TestMissingBucketReturnsErrNotFound(t *testing.T) {
	s := storagetest.StartS3(t)
	opts := options(t, s)
	opts.Bucket = "missing"
	b := open(t, opts)
	if err := b.Ping(t.Context()); !errors.Is(err, storage.ErrNotFound) {
		t.Errorf("ping: got %v, want %v", err, storage.ErrNotFound)
	}
	_, err := b.Put(t.Context(), "ns/key", strings.NewReader("x"), storage.PutOptions{})
	storagetest.IsError(t, err, storage.ErrNotFound, "ns/key")
	for _, err := range b.List(t.Context(), "ns/", "") {
		storagetest.IsError(t, err, storage.ErrNotFound, "ns/")
	}
}

func TestMissingCredentialsAreExplained(t *testing.T) {
	(&storagetest.S3{}).SetenvOf(t, "", "")
	dir := t.TempDir()
	t.Setenv(CredentialsDirEnv, dir)
	for _, c := range []struct{ file, found string }{
		{"..data", "contains nothing"}, {"accessKey", "contains accessKey"}, {"AWS_ACCESS_KEY_ID", "contains AWS_ACCESS_KEY_ID, accessKey"},
	} {
		writeFile(t, filepath.Join(dir, c.file), "id")
		b := open(t, Options{Bucket: "bucket", Endpoint: "http://127.0.0.1:1", Attempts: 1})
		_, err := b.Stat(t.Context(), "ns/key")
		storagetest.IsError(t, err, storage.ErrCredentials, "ns/key")
		for _, want := range []string{"no credentials found", "AWS_SECRET_ACCESS_KEY", dir, c.found} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want it to contain %q", err, want)
			}
		}
	}
}

func TestSharedFileInSecretOverridesWebIdentity(t *testing.T) {
	var accepted atomic.Value
	accepted.Store("file")
	opts := guarded(t, &accepted, "InvalidAccessKeyId").store.opts
	dir := t.TempDir()
	t.Setenv(CredentialsDirEnv, dir)
	writeFile(t, filepath.Join(dir, "credentials"), "[default]\naws_access_key_id = file\naws_secret_access_key = x\n")
	writeFile(t, filepath.Join(dir, "token"), "token")
	for name, value := range map[string]string{"AWS_ROLE_ARN": "arn:aws:iam::1:role/x", "AWS_REGION": "us-east-1",
		"AWS_WEB_IDENTITY_TOKEN_FILE": filepath.Join(dir, "token"), "AWS_ENDPOINT_URL_STS": "http://127.0.0.1:1",
		"AWS_SHARED_CREDENTIALS_FILE": filepath.Join(dir, "credentials")} {
		t.Setenv(name, value)
	}
	if err := open(t, opts).Ping(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestSecretSetsOtherVariables(t *testing.T) {
	(&storagetest.S3{}).SetenvOf(t, "", "")
	dir := t.TempDir()
	t.Setenv(CredentialsDirEnv, dir)
	t.Setenv("AWS_REGION", "")
	t.Setenv("AWS_DEFAULT_REGION", "")
	t.Setenv("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:1")
	writeFile(t, filepath.Join(dir, "AWS_REGION"), "eu-central-1\n")
	writeFile(t, filepath.Join(dir, "AWS_ENDPOINT_URL_S3"), "http://127.0.0.1:2")
	b := open(t, Options{Bucket: "bucket"})
	if got := b.store.client.Options().Region; got != "eu-central-1" {
		t.Errorf("the region is %q", got)
	}
	if got := os.Getenv("AWS_ENDPOINT_URL_S3"); got != "http://127.0.0.1:1" {
		t.Errorf("the Secret replaced a variable that was set by %q", got)
	}
}
