// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"errors"
	"net/url"
	"regexp"

	"example.io/coredump/pkg/storage/drivers/storeurl"
)

// Driver opens the URLs of S3 buckets.
var Driver = storeurl.Driver{
	Scheme: "s3",
	Form:   "s3://bucket/prefix",
	Description: `Amazon S3 or another store with the same protocol.

The credentials come from the sources of the AWS SDKs: the environment variables
AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, shared files, web identity (IRSA), and the role of the
container or the machine. If AWS_ACCESS_KEY_ID is not set, files with the names of these variables,
or a shared file with the name "credentials", in the directory COREDUMP_S3_CREDENTIALS take
precedence. The programs read that directory again after a minute, and all files when the store
rejects the credentials. Files with the names of other variables that begin with AWS_, such as
AWS_REGION, replace variables that are not set.

An upload needs part-size × (concurrency + 1) bytes of memory, 24 MiB by default. An upload that may
be longer than part-size × 10,000 uses larger parts, and needs memory for at least two of them.`,
	Parameters: func() storeurl.Parameters {
		var u urlOptions
		u.SetDefaults()
		return u.parameters()
	},
	Open: storeurl.Open(parseURL, Open),
}

// urlOptions are Options with pathStyle as in the URL: empty if it is not set.
type urlOptions struct {
	Options
	pathStyle string
}

func (o *urlOptions) parameters() (p storeurl.Parameters) {
	p.Endpoint(&o.Endpoint, "endpoint", "URL of the store. Default: Amazon S3.")
	p.String(&o.Region, "region", "name",
		"Region of the bucket. Default: the region in the environment, or `us-east-1` if `endpoint` is set.")
	p.String(&o.Profile, "profile", "name", "Section of the shared files. Default: `AWS_PROFILE`, or `default`.")
	p.Enum(&o.pathStyle, "path-style",
		"Send the name of the bucket in the path instead of the host name. Default: `true` if `endpoint` is set.",
		"true", "false")
	p.Enum(&o.SSE, "sse", "Server-side encryption of new objects. Default: the bucket's setting.", "AES256", "aws:kms",
		"aws:kms:dsse")
	p.String(&o.KMSKeyID, "kms-key-id", "ID",
		"Key for `sse=aws:kms` and `sse=aws:kms:dsse`. Default: the key of the account.")
	p.Func("storage-class", "name",
		"Storage class of new objects. It must allow immediate reads, unlike `GLACIER` and `DEEP_ARCHIVE`. "+
			"Default: the store's setting.", o.setStorageClass)
	p.Enum(&o.Checksum, "checksum",
		"Checksum that the store verifies and returns. All stores support `md5`, which is sent as Content-MD5. "+
			"Do not set `md5` for versitygw. "+
			"Default: `crc64nvme`, or `md5` if the store does not support that.", Checksums()...)
	o.Transfer.Parameters(&p, MinPartSize, MaxPartSize)
	return p
}

// bucketName is the general rule of
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/bucketnamingrules.html.
var bucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)

// parseURL returns the options in a URL. Its error has a line for each mistake.
func parseURL(u *url.URL) (Options, error) {
	var opts urlOptions
	opts.SetDefaults()
	errs := []error{opts.parameters().Parse(u)}

	if opts.Bucket = u.Host; !bucketName.MatchString(u.Host) {
		errs = append(errs, errors.New("bucket: must be 3 to 63 lower case letters, digits, dots and hyphens"))
	}
	prefix, err := storeurl.Prefix(u.Path)
	opts.Prefix = prefix
	errs = append(errs, err)
	opts.PathStyle = opts.pathStyle == "true" || opts.pathStyle == "" && opts.Endpoint != ""
	if opts.KMSKeyID != "" && !isKMS(opts.SSE) {
		errs = append(errs, errors.New("parameter kms-key-id: needs sse=aws:kms or sse=aws:kms:dsse"))
	}
	return opts.Options, errors.Join(errs...)
}

var storageClassName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

func (o *Options) setStorageClass(s string) error {
	switch o.StorageClass = s; {
	case s == "GLACIER" || s == "DEEP_ARCHIVE":
		return errors.New("must allow immediate reads")
	case !storageClassName.MatchString(s):
		return errors.New("must be the name of a storage class, for example STANDARD_IA")
	}
	return nil
}
