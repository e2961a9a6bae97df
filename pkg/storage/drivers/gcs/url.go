// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gcs

import (
	"errors"
	"net/url"
	"regexp"

	"example.io/coredump/pkg/storage/drivers/storeurl"
)

// Driver opens the URLs of buckets in Google Cloud Storage.
var Driver = storeurl.Driver{
	Scheme: "gs",
	Form:   "gs://bucket/prefix",
	Description: `Google Cloud Storage.

The programs use the [application default
credentials](https://cloud.google.com/docs/authentication/application-default-credentials): the file
in the environment variable GOOGLE_APPLICATION_CREDENTIALS, or the identity of the pod or the
machine. They read the file again when its credentials have expired.

An upload needs part-size × 3 bytes of memory, 24 MiB by default. Presigned URLs are not supported.`,
	Parameters: func() storeurl.Parameters {
		var o Options
		o.setDefaults()
		return o.parameters()
	},
	Open: storeurl.Open(parseURL, Open),
}

// The limits of the size of parts. Cloud Storage requires multiples of the lower one.
const (
	minPartSize = 256 << 10
	maxPartSize = 1 << 30
)

func (o *Options) parameters() (p storeurl.Parameters) {
	p.Endpoint(&o.Endpoint, "endpoint", "URL of the store, for example of Private Service Connect. With `http`, as for an emulator, "+
		"requests contain no credentials. Default: Google Cloud Storage.")
	o.Transfer.Parameters(&p, minPartSize, maxPartSize)
	return p
}

// bucketName is the general rule of https://cloud.google.com/storage/docs/buckets#naming.
var bucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$`)

// parseURL returns the options in a URL. Its error has a line for each mistake.
func parseURL(u *url.URL) (Options, error) {
	var opts Options
	opts.setDefaults()
	errs := []error{opts.parameters().Parse(u)}
	if opts.Bucket = u.Host; !bucketName.MatchString(u.Host) {
		errs = append(errs,
			errors.New("bucket: must be 3 to 222 lower case letters, digits, dots, hyphens and underscores"))
	}
	prefix, err := storeurl.Prefix(u.Path)
	opts.Prefix = prefix
	errs = append(errs, err)
	return opts, errors.Join(errs...)
}
