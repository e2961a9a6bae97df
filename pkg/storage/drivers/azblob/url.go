// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"context"
	"errors"
	"net/url"
	"regexp"
	"strings"

	"example.io/coredump/pkg/storage/drivers/storeurl"
)

// Driver opens the URLs of containers in Azure Blob Storage.
var Driver = storeurl.Driver{
	Scheme: "azblob",
	Form:   "azblob://account/container/prefix",
	Description: `Azure Blob Storage. The storage account must not have a hierarchical namespace.

The programs use the first of these identities that is configured: a service principal in the
environment variables AZURE_TENANT_ID, AZURE_CLIENT_ID, and AZURE_CLIENT_SECRET or
AZURE_CLIENT_CERTIFICATE_PATH, a workload identity of Kubernetes, or the managed identity of the
machine. If AZURE_STORAGE_KEY is set, they use this access key of the account instead. It allows all
operations in the account.

An upload needs part-size × (concurrency + 1) bytes of memory, 24 MiB by default. An upload that may
be longer than part-size × 50,000 uses larger parts, and needs memory for at least two of them.`,
	Parameters: func() storeurl.Parameters {
		var o Options
		o.SetDefaults()
		return o.parameters()
	},
	Open: storeurl.Open(parseURL, func(_ context.Context, o Options) (*Bucket, error) { return Open(o) }),
}

func (o *Options) parameters() (p storeurl.Parameters) {
	p.Func("endpoint", "http[s]://host[:port][/path]",
		"URL of the Blob service of the account, for example `https://account.blob.core.usgovcloudapi.net`. "+
			"Default: `https://account.blob.core.windows.net`.", o.setEndpoint)
	o.Transfer.Parameters(&p, minPartSize, maxPartSize)
	return p
}

// The rules for names in
// https://learn.microsoft.com/azure/azure-resource-manager/management/resource-name-rules.
var (
	accountName   = regexp.MustCompile(`^[a-z0-9]{3,24}$`)
	containerName = regexp.MustCompile(`^[a-z0-9](-?[a-z0-9]){2,62}$`)
)

// parseURL returns the options in a URL. Its error has a line for each mistake.
func parseURL(u *url.URL) (Options, error) {
	var opts Options
	opts.SetDefaults()
	errs := []error{opts.parameters().Parse(u)}

	if opts.Account = u.Host; !accountName.MatchString(u.Host) {
		errs = append(errs, errors.New("account: must be 3 to 24 lower case letters and digits"))
	}
	var path string
	opts.Container, path, _ = strings.Cut(strings.TrimPrefix(u.Path, "/"), "/")
	if !containerName.MatchString(opts.Container) || len(opts.Container) > 63 {
		errs = append(errs, errors.New("container: must be 3 to 63 lower case letters, digits and single hyphens"))
	}
	prefix, err := storeurl.Prefix(path)
	opts.Prefix = prefix
	errs = append(errs, err)
	return opts, errors.Join(errs...)
}

func (o *Options) setEndpoint(s string) error {
	u, err := url.Parse(s)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil ||
		u.RawQuery != "" || u.Fragment != "" {
		return errors.New("must be http[s]://host[:port][/path]")
	}
	o.Endpoint = strings.TrimSuffix(u.String(), "/")
	return nil
}
