// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package drivers

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestErrorsListAllMistakes(t *testing.T) {
	for raw, want := range map[string][]string{
		"":                 {"no URL", "s3://", "file:///"},
		"bucket":           {`scheme ""`, "s3://bucket/prefix, ", "file:///path"},
		"ftp://bucket":     {`scheme "ftp"`, "s3://bucket/prefix, ", "file:///path"},
		"s3:bucket":        {"//"},
		"s3://bucket#x":    {"fragment"},
		"s3://":            {"bucket", "3 to 63"},
		"s3://Bucket_1":    {"bucket:", "lower case"},
		"s3://bucket:9000": {"bucket:"},
		"s3://bucket/../x": {"prefix", `".."`},
		"s3://bucket/a//b": {"prefix"},
		"s3://bucket/" + strings.Repeat("a/", 300) + "a": {"prefix of 601 bytes", "512"},
		"s3://bucket?colour=red&part-size=1Mi&concurrency=0&timeout=0s&attempts=x&path-style=yes&checksum=crc16&sse=none&storage-class=GLACIER&endpoint=ftp://x&kms-key-id=k": {
			`unknown parameter "colour"`, "ca-file, checksum, concurrency, endpoint", "parameter part-size:", "5Mi to 5Gi",
			"parameter concurrency:", "1 to 64",
			"parameter timeout:", "1s to 1h", "parameter attempts:", "1 to 10", "parameter path-style:", "true, false",
			"parameter checksum:", "crc64nvme, crc32c, sha256, md5",
			"parameter sse:", "AES256, aws:kms", "parameter storage-class:", "immediate reads", "parameter endpoint:",
			"http[s]://host[:port]", "kms-key-id", "sse=aws:kms",
		},
		"s3://bucket?region=a&region=b":                          {"region", "2 times"},
		"s3://bucket?region=":                                    {"region", "empty"},
		"s3://bucket?a;b":                                        {"semicolon"},
		"s3://bucket?endpoint=http://u:p@host":                   {"endpoint"},
		"s3://bucket?endpoint=http://host/path":                  {"endpoint"},
		"s3://bucket?part-size=99999999999999999Gi":              {"part-size"},
		"gs://B/a//b?concurrency=2&part-size=1Ki":                {"lower case", "prefix", `unknown parameter "concurrency"`, "256Ki to 1Gi"},
		"azblob://my-account/a--b/../x?endpoint=x&part-size=5Gi": {"account", "container", "prefix", "endpoint", "1Mi to 4000Mi"},
		"file://path/x":                                          {"host", "three slashes"},
		"file:///":                                               {"directory other than /"},
		"file:///a?verify=maybe&x=y":                             {"verify", "true or false", `unknown parameter "x"`},
		"s3://%zz":                                               {"cannot be parsed"},
	} {
		_, err := Open(t.Context(), raw)
		if !errors.Is(err, storage.ErrInvalid) {
			t.Errorf("%s: got %v, want %v", raw, err, storage.ErrInvalid)
			continue
		}
		for _, w := range want {
			if !strings.Contains(err.Error(), w) {
				t.Errorf("%s: got error %v, want it to contain %q", raw, err, w)
			}
		}
		if strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: the error has several lines: %v", raw, err)
		}
	}
}

func TestErrorsDoNotContainSecrets(t *testing.T) {
	t.Setenv("AZURE_STORAGE_KEY", "a2V5")
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	for raw, want := range map[string]string{
		"://key:SECRET@bucket":                             "credentials",
		"://key:SECRET@bucket%zz":                          "credentials",
		"://key:SECRET/x@bucket":                           "credentials",
		"://key:1/SECRET//x@bucket":                        "",
		"://key:1#SECRET@bucket":                           "fragment",
		":key:SECRET@bucket":                               "://",
		"://bucket/dumps?endpoint=https://key:SECRET@host": "endpoint",
		"://bucket/dumps?endpoint=https://host?sig=SECRET": "endpoint",
		"://bucket/dumps?endpoint=https://k:x&SECRET@h=1":  "unknown parameter",
		"://bucket/dumps?secret-key=SECRET":                `unknown parameter "secret-key"`,
		"://bucket/dumps?SECRET":                           "unknown parameter",
		"://bucket/dumps?SECRET==":                         "unknown parameter",
		"://bucket/dumps?key=%SECRET":                      "%25",
		"://bucket/dumps?timeout=1m?key=SECRET":            "timeout",
		"://bucket/dumps&endpoint=https://key:SECRET@host": "",
		"://bucket&key=SECRET":                             "",
		"://bucket/dumps/x&key=SECRET?ca-file=/missing":    "",
		"x://bucket/dumps?sig=SECRET":                      "unknown scheme",
		"=x;AccountKey=SECRET":                             "unknown scheme",
	} {
		for _, d := range All {
			_, err := Open(t.Context(), d.Scheme+raw)
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SE") {
				t.Errorf("Open(%s) returns %v, want an error with %q and no part of the secret", d.Scheme+raw, err, want)
			}
		}
	}
}

func TestErrorsDoNotContainThePasswordOfAnEndpointInTheEnvironment(t *testing.T) {
	stopped := httptest.NewServer(http.NotFoundHandler())
	stopped.Close()
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "key")
	for _, credentials := range []string{"alice:SECRET", "SECRET", "alice:SECRET%"} {
		t.Setenv("AWS_ENDPOINT_URL", "http://"+credentials+"@"+stopped.Listener.Addr().String())
		b, err := Open(t.Context(), "s3://bucket?region=r&attempts=1&path-style=true")
		if err == nil {
			err = b.Ping(t.Context())
		}
		if err == nil || errors.Is(err, storage.ErrInvalid) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("with %s, Ping returns %v, want a failed request without the password", credentials, err)
		}
	}
}

func TestOpen(t *testing.T) {
	dir := t.TempDir()
	b, err := Open(t.Context(), "file://"+dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Ping(t.Context()); err != nil {
		t.Error(err)
	}
	for _, raw := range []string{"file://" + dir + "/missing", "s3://bucket?region=r&ca-file=" + dir + "/missing"} {
		if b, err := Open(t.Context(), raw); b != nil || err == nil || !strings.Contains(err.Error(), "missing") {
			t.Errorf("%s: got %v, %v", raw, b, err)
		}
	}
	noPEM := filepath.Join(dir, "ca.pem")
	if err := os.WriteFile(noPEM, []byte("no certificate"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(t.Context(), "s3://bucket?region=r&ca-file="+noPEM); !errors.Is(err, storage.ErrInvalid) {
		t.Errorf("CA file without a certificate: got %v, want %v", err, storage.ErrInvalid)
	}
	t.Setenv("AWS_REGION", "")
	t.Setenv("AWS_DEFAULT_REGION", "")
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	if _, err := Open(t.Context(), "s3://bucket"); !errors.Is(err, storage.ErrInvalid) ||
		!strings.Contains(err.Error(), "region") {
		t.Errorf("no region: got %v, want %v", err, storage.ErrInvalid)
	}
}

func TestOpenS3Server(t *testing.T) {
	s := storagetest.StartS3(t)
	s.SetenvOf(t, s.AccessKey, s.SecretKey)
	b, err := Open(t.Context(), s.URL("bucket"))
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Ping(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestUsageIsEnoughToReachAnS3Store(t *testing.T) {
	example := regexp.MustCompile(`s3://\S+endpoint=`).FindString(Usage)
	variables := regexp.MustCompile(`AWS_\w+`).FindAllString(Usage, -1)
	if example == "" || len(variables) != 2 {
		t.Fatalf("the help of --store is %q, want an S3 URL with endpoint= and the two variables for keys", Usage)
	}
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization"); !strings.Contains(got, "Credential=from-help/") {
			t.Errorf("the request has the authorization %q, want the key in %q", got, variables)
		}
		_, _ = io.WriteString(w, "<ListBucketResult></ListBucketResult>")
	}))
	server.Start()
	(&storagetest.S3{}).SetenvOf(t, "other", "other")
	for _, name := range variables {
		t.Setenv(name, "from-help")
	}
	b, err := Open(t.Context(), example+server.URL)
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Ping(t.Context()); err != nil {
		t.Errorf("Ping with the URL from the help returns %v, want success", err)
	}
}
