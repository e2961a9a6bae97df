// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"context"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// unsignedHeaders are sent, but not signed, because a proxy can change them. Cloudflare replaces
// Accept-Encoding. The AWS CLI signs neither them nor Content-Length: botocore 1.43 adds them after
// it has signed a request. The SDK has no option for that.
//
// The SDK already ignores the headers in botocore's SIGNED_HEADERS_BLACKLIST that it sends. It
// signs no Accept-Encoding in presigned URLs or in requests to STS.
var unsignedHeaders = []string{"Accept-Encoding", "Amz-Sdk-Invocation-Id", "Amz-Sdk-Request"}

// uncachedSigner uses a new signer of the SDK for each request. A signer caches its signing key by
// the key's ID and the date, so it would ignore a new secret for the same ID until midnight.
type uncachedSigner struct{}

// SignHTTP implements s3.HTTPSignerV4. The signature omits unsignedHeaders and Content-Length.
func (uncachedSigner) SignHTTP(ctx context.Context, credentials aws.Credentials, r *http.Request,
	payloadHash, service, region string, now time.Time, options ...func(*v4.SignerOptions),
) error {
	for _, name := range unsignedHeaders {
		if values, found := r.Header[name]; found {
			delete(r.Header, name)
			defer func() { r.Header[name] = values }()
		}
	}
	length := r.ContentLength
	r.ContentLength = 0
	defer func() { r.ContentLength = length }()

	asForS3 := func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true }
	return v4.NewSigner(asForS3).SignHTTP(ctx, credentials, r, payloadHash, service, region, now, options...)
}
