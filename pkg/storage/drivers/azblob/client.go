// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"os"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/service"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
	"example.io/coredump/pkg/util/stall"
)

// keyEnv is the environment variable with an access key of the account, as in the Azure CLI.
const keyEnv = "AZURE_STORAGE_KEY"

// serviceVersion is the version of the API in requests and presigned URLs. The SDK's own version is
// newer, and accounts that do not know it yet refuse each request. Raise this one only to a version
// that Microsoft lists as deployed in all regions:
// https://learn.microsoft.com/rest/api/storageservices/versioning-for-the-azure-storage-services
//
// A later SDK can sign other fields than this version has. The tests with Azurite then fail.
const serviceVersion = "2026-06-06"

func init() { sas.Version = serviceVersion } // GetSASURL has no option for it

// fixedVersion is a policy.Policy that sets serviceVersion.
type fixedVersion struct{}

func (fixedVersion) Do(req *policy.Request) (*http.Response, error) {
	// The SDK's key is not canonical, so Header.Set would add a second header.
	maps.Copy(req.Raw().Header, http.Header{"x-ms-version": {serviceVersion}})
	return req.Next()
}

// newClient returns a client that sends its requests with transport.
func newClient(opts Options, transport stall.Doer) (*service.Client, error) {
	url := cmp.Or(opts.Endpoint, "https://"+opts.Account+".blob.core.windows.net")
	options := &service.ClientOptions{
		Transport:       storeClient{transport},
		PerCallPolicies: []policy.Policy{fixedVersion{}},
		Retry: policy.RetryOptions{MaxRetries: retries(opts.Attempts), RetryDelay: opts.FirstPause,
			MaxRetryDelay: httpstore.MaxPause},
	}
	if key := os.Getenv(keyEnv); key != "" {
		credential, err := service.NewSharedKeyCredential(opts.Account, key)
		if err != nil {
			return nil, fmt.Errorf("%w %s: must be an access key in base64", storage.ErrInvalid, keyEnv)
		}
		return service.NewClientWithSharedKeyCredential(url, credential, options)
	}
	credential, err := identity(policy.ClientOptions{Transport: transport})
	if err != nil {
		return nil, fmt.Errorf("%w credentials: %w", storage.ErrInvalid, explain(err))
	}
	return service.NewClient(url, credential, options)
}

// retries returns the number of retries in the SDK, in which 0 stands for the default.
func retries(attempts int) int32 {
	if attempts == 1 {
		return -1
	}
	return int32(attempts - 1)
}

// storeClient returns a httpstore.ProxyError for responses that do not come from the store.
type storeClient struct{ client stall.Doer }

func (c storeClient) Do(req *http.Request) (*http.Response, error) {
	resp, err := c.client.Do(req)
	if err == nil && resp.Header.Get("X-Ms-Request-Id") == "" { // all responses of the store have one
		_ = resp.Body.Close()
		return nil, httpstore.NewProxyError(resp)
	}
	return resp, err
}
