// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"example.io/coredump/pkg/storage"
)

// deniesOthers checks that each program can do its job and nothing else.
func (s *store) deniesOthers(t *testing.T) {
	const prefix = "cluster/east/"
	ctx := t.Context()
	root := s.client(s.AccessKey, s.SecretKey)
	archive := prefix + "shop/web-0/app/20261101t000000z-0123456789.context.tar.zst"
	unidentified := prefix + "_unknown/node-1/unknown/20261101t000000z-0123456789"
	body := prefix + "shop/web-0/app/20261101t000000z-0123456789.core.zst"
	record := prefix + "shop/web-0/app/20261101t000000z-0123456789.json"
	const crash, unidentifiedCrash = prefix + "_crashes/shop/1/20261101t000000z-0123456789.01234567.json",
		prefix + "_unknown/_crashes/node-1/20261101t000000z-0123456789.json"
	log := prefix + storage.CrashKey{Namespace: "shop", Owner: "1", ID: "20261101t000000z-0123456789", PodHash: "01234567"}.Log()
	const hold, grant = prefix + "_gc/holds/shop/here.json", prefix + "_gc/restored/shop/2/here/1.json"
	const module = prefix + "_modules/shop/1/00ff.zst"
	const foreign = "cluster/west/shop/web-0/app/20261101t000000z-0123456789.json"
	restore := func() (upload string) { // what an allowed operation has changed
		for _, key := range []string{body, record, foreign, archive, module, log, crash, unidentifiedCrash, unidentified + ".json",
			unidentified + ".core.zst", hold, grant} {
			uploader := s.client(nodehandler, s.secret(nodehandler)) // Ceph grants rights to the uploader
			if key == foreign || key == hold || key == grant {
				uploader = root
			}
			if _, err := uploader.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(bucket), Key: aws.String(key), Body: strings.NewReader("{}")}); err != nil {
				t.Fatal(err)
			}
		}
		u, err := root.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: aws.String(bucket),
			Key: aws.String(body)})
		if err != nil {
			t.Fatal(err)
		}
		return *u.UploadId
	}
	get := func(key string) func(*s3.Client, string) error {
		return func(c *s3.Client, _ string) error {
			_, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: aws.String(bucket), Key: aws.String(key)})
			return err
		}
	}
	put := func(key string) func(*s3.Client, string) error {
		return func(c *s3.Client, _ string) error {
			_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(bucket), Key: aws.String(key),
				Body: strings.NewReader("{}")})
			return err
		}
	}
	remove := func(key string) func(*s3.Client, string) error {
		return func(c *s3.Client, _ string) error {
			_, err := c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: aws.String(bucket), Key: aws.String(key)})
			return err
		}
	}
	list := func(prefix string) func(*s3.Client, string) error {
		return func(c *s3.Client, _ string) error {
			_, err := c.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: aws.String(bucket),
				Prefix: aws.String(prefix)})
			return err
		}
	}
	upload := ""
	for _, tc := range []struct {
		what string
		do   func(c *s3.Client, upload string) error
		may  []string
	}{
		{"read a core", get(body), []string{apiserver}},
		{"read a record", get(record), []string{nodehandler, apiserver, gc}},
		{"read a context", get(archive), []string{apiserver}},
		{"write a context", put(archive), []string{nodehandler}},
		{"delete a context", remove(archive), []string{gc}},
		{"read the core of an unidentified dump", get(unidentified + ".core.zst"), nil},
		{"read the record of an unidentified dump", get(unidentified + ".json"), []string{nodehandler, gc}},
		{"write the core of an unidentified dump", put(unidentified + ".core.zst"), []string{nodehandler}},
		{"delete the core of an unidentified dump", remove(unidentified + ".core.zst"), []string{gc}},
		{"read a crash record", get(crash), []string{nodehandler, apiserver, gc}},
		{"read the record of an unidentified crash", get(unidentifiedCrash), []string{nodehandler, gc}},
		{"delete the record of an unidentified crash", remove(unidentifiedCrash), []string{gc}},
		{"read a log", get(log), []string{apiserver}},
		{"read a program", get(module), []string{apiserver}},
		{"delete a program", remove(module), []string{gc}},
		{"read outside of the prefix", get(foreign), nil},
		{"write a core", put(body), []string{nodehandler}},
		{"write a record", put(record), []string{nodehandler}},
		{"write the state of gc", put(prefix + "_gc/here.json"), []string{gc}},
		{"write a hold", put(hold), []string{gc}},
		{"delete a hold", remove(hold), []string{gc}},
		{"write a restore", put(grant), []string{gc}},
		{"delete a restore", remove(grant), []string{gc}},
		{"list the restores", list(prefix + "_gc/restored/"), []string{apiserver, gc}},
		{"write outside of the prefix", put(foreign), nil},
		{"delete a core", remove(body), []string{gc}},
		{"delete a record", remove(record), []string{gc}},
		{"delete outside of the prefix", remove(foreign), nil},
		{"delete several, one of them outside of the prefix", func(c *s3.Client, _ string) error {
			out, err := c.DeleteObjects(ctx, &s3.DeleteObjectsInput{Bucket: aws.String(bucket),
				Delete: &types.Delete{Objects: []types.ObjectIdentifier{{Key: aws.String(foreign)}}}})
			if err == nil && len(out.Errors) > 0 {
				err = &smithy.GenericAPIError{Code: *out.Errors[0].Code}
			}
			return err
		}, nil},
		{"list dumps", list(prefix), []string{apiserver, gc}},
		{"list dumps of a namespace", list(prefix + "shop/"), []string{apiserver, gc}},
		{"list outside of the prefix", list("cluster/west/"), nil},
		{"list unfinished uploads", func(c *s3.Client, _ string) error {
			_, err := c.ListMultipartUploads(ctx, &s3.ListMultipartUploadsInput{Bucket: aws.String(bucket),
				Prefix: aws.String(prefix)})
			return err
		}, []string{gc}},
		{"abort an upload", func(c *s3.Client, upload string) error {
			_, err := c.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: aws.String(bucket),
				Key: aws.String(body), UploadId: &upload})
			return err
		}, []string{nodehandler, gc}},
		{"begin an upload", func(c *s3.Client, _ string) error {
			_, err := c.CreateMultipartUpload(ctx,
				&s3.CreateMultipartUploadInput{Bucket: aws.String(bucket), Key: aws.String(body)})
			return err
		}, []string{nodehandler}},
		{"copy a core to a readable key", func(c *s3.Client, _ string) error {
			// The status varies: versitygw 1.8.0 returns 500 if only the source is forbidden. The
			// test therefore checks whether a copy exists.
			_, _ = c.CopyObject(ctx, &s3.CopyObjectInput{Bucket: aws.String(bucket),
				Key: aws.String(prefix + "copy.json"), CopySource: aws.String(bucket + "/" + body)})
			if _, err := root.HeadObject(ctx, &s3.HeadObjectInput{Bucket: aws.String(bucket), Key: aws.String(prefix + "copy.json")}); err == nil {
				return nil
			}
			return &smithy.GenericAPIError{Code: "AccessDenied"}
		}, nil},
		{"read tags", func(c *s3.Client, _ string) error {
			_, err := c.GetObjectTagging(ctx, &s3.GetObjectTaggingInput{Bucket: aws.String(bucket),
				Key: aws.String(body)})
			return err
		}, nil},
		{"read the policy", func(c *s3.Client, _ string) error {
			_, err := c.GetBucketPolicy(ctx, &s3.GetBucketPolicyInput{Bucket: aws.String(bucket)})
			return err
		}, nil},
		{"change the policy", func(c *s3.Client, _ string) error {
			_, err := c.DeleteBucketPolicy(ctx, &s3.DeleteBucketPolicyInput{Bucket: aws.String(bucket)})
			return err
		}, nil},
		{"delete the bucket", func(c *s3.Client, _ string) error {
			_, err := c.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: aws.String(bucket)})
			return err
		}, nil},
	} {
		t.Run(tc.what, func(t *testing.T) {
			for _, account := range []string{nodehandler, apiserver, gc, "nobody"} {
				secret := s.secret(account)
				if secret == "" {
					secret = "guessed"
				}
				if upload == "" {
					upload = restore()
				}
				err := tc.do(s.client(account, secret), upload)
				if err == nil {
					upload = ""
				}
				may := false
				for _, a := range tc.may {
					may = may || a == account
				}
				if may && err != nil {
					t.Errorf("%s must be allowed, but got: %v", account, err)
				}
				if !may && !denied(err) {
					t.Errorf("%s: %v, want AccessDenied", account, err)
				}
			}
		})
	}
}

// denied reports whether the store has refused a request. Ceph can refuse an upload before it is
// sent completely. The SDK then closes the connection, and knows only the status.
func denied(err error) bool {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return api.ErrorCode() == "AccessDenied" || api.ErrorCode() == "InvalidAccessKeyId"
	}
	response, ok := errors.AsType[*smithyhttp.ResponseError](err)
	return ok && response.HTTPStatusCode() == http.StatusForbidden
}
