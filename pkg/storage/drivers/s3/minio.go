// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"regexp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"example.io/coredump/pkg/storage"
)

// mayEndEarly reports whether the list may be incomplete although the response is not truncated.
//
// MinIO reads a limited number of objects for a list that starts after a key. It also counts
// objects before that key if their directory has a similar name: for a key in "shop-test/", those
// in "shop/" and "shop-prod/". No name is similar to a single character.
// https://github.com/minio/minio/blob/master/cmd/metacache-walk.go (ForwardTo and Limit)
func mayEndEarly(in *s3.ListObjectsV2Input, out *s3.ListObjectsV2Output) bool {
	start := strings.TrimPrefix(aws.ToString(in.StartAfter), *in.Prefix)
	if len(start) <= 1 || in.ContinuationToken != nil || aws.ToBool(out.IsTruncated) {
		return false
	}
	if crashesOfNamespace.MatchString(*in.Prefix) {
		return false
	}
	resp, ok := awsmiddleware.GetRawResponse(out.ResultMetadata).(*smithyhttp.Response)
	return ok && (resp.Header.Get("Server") == "MinIO" || minioID.MatchString(resp.Header.Get("X-Amz-Id-2")))
}

// crashesOfNamespace matches a prefix below which no name begins with another one: all UIDs have
// the same length, and so have all IDs. Lists there often skip old keys, and must not start again.
var crashesOfNamespace = regexp.MustCompile(`(^|/)` + storage.CrashesPrefix + `[^/]+/([^/]+/)?$`)

// minioID matches the ID of a server in the responses of MinIO, a SHA-256. Proxies such as nginx
// and Envoy replace the header Server, but not this one. The IDs of Amazon S3 are in base64.
var minioID = regexp.MustCompile("^[0-9a-f]{64}$")
