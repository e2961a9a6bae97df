// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"example.io/coredump/test/ports"
)

// Bucket is the name of the bucket in all stores.
const Bucket = "coredumps"

// root is the account that owns the bucket. Each program of the project has its own account.
const root = "root"

// Store is a running S3 server with one bucket and an account for each program, with the policies
// in artifacts/s3.
type Store struct {
	// Endpoint is the URL of the server.
	Endpoint string

	dir, binary string
	process     *Process
	// policy is the document of the bucket policy, with its placeholders.
	policy string
	// suffix follows the secret keys of the programs.
	suffix string
}

// StartStore starts the S3 server program with its data below dir and applies the bucket policy.
func StartStore(ctx context.Context, dir, program, policy string) (*Store, error) {
	return StartStoreAt(ctx, "127.0.0.1", dir, program, policy)
}

// StartStoreAt is StartStore with another address of this machine.
func StartStoreAt(ctx context.Context, address, dir, program, policy string) (*Store, error) {
	s := &Store{dir: dir, binary: program}
	for _, d := range []string{"buckets", "metadata", "accounts"} {
		if err := os.MkdirAll(filepath.Join(dir, d), 0o700); err != nil {
			return nil, err
		}
	}
	if err := s.writeAccounts(); err != nil {
		return nil, err
	}
	port, err := ports.Reserve()
	if err != nil {
		return nil, err
	}
	s.Endpoint = "http://" + net.JoinHostPort(address, port)
	if err := s.Start(ctx); err != nil {
		return s, err
	}
	client := s.client()
	if _, err := client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: aws.String(Bucket)}); err != nil {
		return s, err
	}
	document, err := os.ReadFile(policy)
	if err != nil {
		return s, err
	}
	s.policy = string(document)
	return s, s.ApplyPolicy(ctx, "")
}

// ApplyPolicy limits the accounts of the programs to a prefix, which is empty or ends with "/".
func (s *Store) ApplyPolicy(ctx context.Context, prefix string) error {
	_, err := s.client().PutBucketPolicy(ctx, &s3.PutBucketPolicyInput{
		Bucket: aws.String(Bucket),
		Policy: aws.String(Policy(s.policy, Bucket, prefix)),
	})
	return err
}

var condition = regexp.MustCompile(`(?m)^.*"Condition".*\n`)

// Policy replaces the names in a policy of artifacts/s3, as docs/install/stores.md describes. The
// prefix is empty or ends with "/".
func Policy(document, bucket, prefix string) string {
	if prefix == "" {
		document = condition.ReplaceAllString(document, "")
	}
	return strings.NewReplacer("BUCKET", bucket, "PREFIX/", prefix).Replace(document)
}

// writeAccounts writes the accounts of the server.
func (s *Store) writeAccounts() error {
	type account struct {
		Access string `json:"access"`
		Secret string `json:"secret"`
		Role   string `json:"role"`
	}
	accounts := map[string]account{}
	for _, name := range []string{"coredump-nodehandler", "coredump-apiserver", "coredump-gc"} {
		accounts[name] = account{name, s.Secret(name), "user"}
	}
	data, err := json.Marshal(map[string]any{"accessAccounts": accounts})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(s.dir, "accounts", "users.json"), data, 0o600)
}

func secret(account string) string { return account + "-secret" }

// Secret returns the current secret key of an account.
func (s *Store) Secret(account string) string {
	if account == root {
		return secret(root)
	}
	return secret(account) + s.suffix
}

// ReplaceSecrets changes the secret keys of the accounts of the programs, and keeps their IDs. It
// restarts the server, which caches the accounts.
func (s *Store) ReplaceSecrets(ctx context.Context) error {
	s.Kill()
	s.suffix += "-new"
	if err := s.writeAccounts(); err != nil {
		return err
	}
	return s.Start(ctx)
}

// Start starts the server again after Kill, with the same data and address.
func (s *Store) Start(ctx context.Context) (err error) {
	// As in the template quick-start.yaml of the chart, which explains the variables.
	env := []string{"VGW_META_SIDECAR=" + filepath.Join(s.dir, "metadata"), `VGW_DEFAULT_ETAG="unknown"`}
	env = append(env, "GOGC=800") // its heap is small, and it shares the cores with what is measured
	s.process, err = StartProcess(s.dir, "s3server", env, s.binary, "--quiet", "--iam-dir="+filepath.Join(s.dir, "accounts"),
		"--port="+strings.TrimPrefix(s.Endpoint, "http://"), "--access="+root, "--secret="+secret(root), "posix", filepath.Join(s.dir, "buckets"))
	if err != nil {
		return err
	}
	client := s.client()
	return s.process.WaitFor(ctx, func(ctx context.Context) error {
		_, err := client.ListBuckets(ctx, &s3.ListBucketsInput{})
		return err
	})
}

// Kill ends the server with SIGKILL.
func (s *Store) Kill() { s.process.Kill() }

// Signal sends a signal to the server. SIGSTOP makes it hang until SIGCONT.
func (s *Store) Signal(sig os.Signal) error { return s.process.Signal(sig) }

// Data returns the directory with the objects of the bucket.
func (s *Store) Data() string { return filepath.Join(s.dir, "buckets", Bucket) }

// URL returns the value for --store.
func (s *Store) URL() string {
	q := url.Values{"endpoint": {s.Endpoint}, "region": {"us-east-1"}, "path-style": {"true"}}
	return fmt.Sprintf("s3://%s?%s", Bucket, q.Encode())
}

// Env returns environment variables with the credentials of an account.
func (s *Store) Env(account string) []string {
	return []string{"AWS_ACCESS_KEY_ID=" + account, "AWS_SECRET_ACCESS_KEY=" + s.Secret(account)}
}

func (s *Store) client() *s3.Client {
	return s3.New(s3.Options{
		Region: "us-east-1", BaseEndpoint: aws.String(s.Endpoint), UsePathStyle: true, RetryMaxAttempts: 1,
		Credentials: credentials.NewStaticCredentialsProvider(root, secret(root), ""),
	})
}

// Put stores an object as the owner of the bucket.
func (s *Store) Put(ctx context.Context, key string, data []byte) error {
	_, err := s.client().PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(Bucket), Key: &key, Body: bytes.NewReader(data)})
	return err
}

// Keys returns the keys with a prefix, in their order, as the owner of the bucket.
func (s *Store) Keys(ctx context.Context, prefix string) (keys []string, err error) {
	input := &s3.ListObjectsV2Input{Bucket: aws.String(Bucket), Prefix: &prefix}
	pages := s3.NewListObjectsV2Paginator(s.client(), input)
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		for _, object := range page.Contents {
			keys = append(keys, *object.Key)
		}
	}
	return keys, nil
}

// RootEnv returns environment variables with the credentials of the owner of the bucket.
func (s *Store) RootEnv() []string { return s.Env(root) }
