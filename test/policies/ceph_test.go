// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build ceph

package policies

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
	drivers3 "example.io/coredump/pkg/storage/drivers/s3"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// startCeph starts Ceph RGW with a bucket that has no policy.
func startCeph(t *testing.T, prefix string) *store {
	t.Helper()
	s := &store{prefix: prefix, uploads: 1, S3: storagetest.StartCeph(t, secrets)}
	s.createBucket(t, bucket)
	return s
}

func (s *store) createBucket(t *testing.T, name string) {
	t.Helper()
	_, err := s.client(s.AccessKey, s.SecretKey).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &name})
	required.NoError(t, err)
}

func TestBucketInCeph(t *testing.T) {
	s := startCeph(t, "")
	s.SetenvOf(t, s.AccessKey, s.SecretKey)
	buckets := 0
	open := func(t *testing.T) *drivers3.Bucket {
		buckets++
		name := fmt.Sprint("bucket-", buckets)
		s.createBucket(t, name)
		b, err := drivers3.Open(t.Context(), drivers3.Options{
			Bucket: name, Prefix: "some/prefix", Endpoint: s.Endpoint, PathStyle: true,
			Transfer: storagetest.Transfer(),
		})
		required.NoError(t, err)
		// Ceph 18 needs md5. Unlike a node, the suite does not repeat an upload in parts.
		storagetest.Put(t, b, "probe", []byte("x"))
		_, err = b.Delete(t.Context(), "probe")
		required.NoError(t, err)
		return b
	}
	storagetest.Run(t, func(t *testing.T) storage.Bucket { return withMaxSize{open(t)} })
	t.Run("presign", func(t *testing.T) { storagetest.RunPresign(t, open(t), http.DefaultClient.Do) })
}

// withMaxSize sets MaxSize together with IfAbsent, as all programs do, and as Ceph 18 needs it.
type withMaxSize struct{ *drivers3.Bucket }

func (b withMaxSize) Put(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
	if opts.IfAbsent {
		opts.MaxSize = 7 << 20 // more than the suite writes
	}
	return b.Bucket.Put(ctx, key, r, opts)
}

func TestPolicyForCeph(t *testing.T) {
	for name, prefix := range prefixes {
		t.Run(name, func(t *testing.T) {
			s := startCeph(t, prefix)
			s.setPolicy(t, strings.ReplaceAll(policy(t, "bucket-policy-ceph", prefix), "OWNER", s.AccessKey))
			s.checkPolicies(t)
		})
	}
}

// The dump is older than the policy for Ceph. The AWS CLI copies it in parts.
func TestPolicyForCephCoversEarlierDumps(t *testing.T) {
	required.Programs(t, "aws")
	s := startCeph(t, "east/")
	s.setPolicy(t, strings.ReplaceAll(policy(t, "bucket-policy", s.prefix), `"coredump-`, `"arn:aws:iam:::user/coredump-`))
	k := storage.Key{Namespace: "shop", Pod: "web-0", Container: "app", ID: storage.NewID(time.Now(), t.Name())}
	core := storagetest.Bytes(9 << 20)
	archive, err := contextarchive.Encode([]contextarchive.File{{Name: "pod.json", Data: []byte("{}")}})
	required.NoError(t, err)
	s.upload(t, k, core, archive)
	wantDumps := func(when string, want int) {
		t.Helper()
		if got := len(storagetest.Dumps(t, s.as(t, apiserver).Bucket())); got != want {
			t.Fatalf("the API server reads %d dumps %s, want %d", got, when, want)
		}
	}

	s.runAsOwner(t, documented(t, "install/stores.md", "(sed [^`]*bucket-policy-ceph[^`]*)```"))
	s.deniesUploader(t, s.prefix+k.Body(storage.CodecNone))

	s.createBucket(t, "backup")
	addresses := documented(t, "operations.md", "`aws s3 sync --delete ([^`]*)`")
	s.runAsOwner(t, "aws s3 sync --delete --endpoint-url $ENDPOINT "+addresses)
	s.removeAllDumps(t)
	wantDumps("after gc", 0)

	original, backup, _ := strings.Cut(addresses, " ")
	s.runAsOwner(t, "aws s3 sync --endpoint-url $ENDPOINT "+backup+" "+original)
	wantDumps("after the restore", 1)
	s.read(t, core, archive)
	s.removeAllDumps(t)
	wantDumps("after the restore and gc", 0)
}

// deniesUploader checks that the node handler cannot read its own upload. Ceph has other actions
// for requests with a version, and each object has the version "null" in a bucket without versions.
func (s *store) deniesUploader(t *testing.T, key string) {
	t.Helper()
	ctx := t.Context()
	node := s.client(nodehandler, s.secret(nodehandler))
	in := aws.String(bucket)
	readable := aws.String(s.prefix + "copy.json")
	upload, err := node.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: in, Key: readable})
	required.NoError(t, err)
	for query, version := range map[string]*string{"": nil, "?versionId=null": aws.String("null")} {
		source := aws.String(bucket + "/" + key + query)
		for what, err := range map[string]error{
			"reads":  errorOf(node.GetObject(ctx, &s3.GetObjectInput{Bucket: in, Key: &key, VersionId: version})),
			"copies": errorOf(node.CopyObject(ctx, &s3.CopyObjectInput{Bucket: in, Key: readable, CopySource: source})),
			"copies a part of": errorOf(node.UploadPartCopy(ctx, &s3.UploadPartCopyInput{
				Bucket: in, Key: readable, CopySource: source, UploadId: upload.UploadId, PartNumber: aws.Int32(1),
			})),
			"publishes": errorOf(node.PutObjectAcl(ctx, &s3.PutObjectAclInput{
				Bucket: in, Key: &key, VersionId: version, ACL: types.ObjectCannedACLPublicRead,
			})),
		} {
			if !denied(err) {
				t.Errorf("nodehandler %s %s: %v, want AccessDenied", what, *source, err)
			}
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }

// removeAllDumps runs gc with a limit that no dump meets.
func (s *store) removeAllDumps(t *testing.T) {
	t.Helper()
	url := fmt.Sprintf("s3://%s/%s?endpoint=%s", bucket, s.prefix, s.Endpoint)
	cmd := exec.CommandContext(t.Context(), filepath.Join(os.Getenv("COREDUMP_BIN"), "gc"), "--store="+url,
		"--max-bytes=1Mi", "--min-retention=0s", "--max-delete-percent=100")
	cmd.Env = s.EnvOf(gc, s.secret(gc))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("gc returns %v, want success:\n%s", err, out)
	}
}

// documented returns the first submatch of an expression in a page of the manual.
func documented(t *testing.T, page, expression string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../docs", page))
	required.NoError(t, err)
	m := regexp.MustCompile(expression).FindSubmatch(text)
	if m == nil {
		t.Fatalf("%s does not match %s", page, expression)
	}
	return string(m[1])
}

// runAsOwner runs commands of the manual as the owner of the bucket, with the names of this store.
func (s *store) runAsOwner(t *testing.T, commands string) {
	t.Helper()
	artifacts, err := filepath.Abs("../../artifacts")
	required.NoError(t, err)
	commands = strings.NewReplacer("coredumps", bucket, "admin", s.AccessKey, "https://rgw.example.com", "$ENDPOINT",
		"artifacts", `"$ARTIFACTS"`).Replace(commands)
	cmd := exec.CommandContext(t.Context(), "bash", "-euc", "unset AWS_PROFILE; "+commands) // the CLI rejects an empty one
	cmd.Dir = t.TempDir()
	cmd.Env = append(append(os.Environ(), s.Env()...), "ENDPOINT="+s.Endpoint, "ARTIFACTS="+artifacts)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("the commands %q return %v, want success:\n%s", commands, err, out)
	}
}
