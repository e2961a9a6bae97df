// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"cmp"
	"fmt"
	"net/http"
	"os"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/service"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
	"example.io/coredump/pkg/util/stall"
)

// keyEnv is the environment variable with an access key of the account, as in the Azure CLI.
const keyEnv = "AZURE_STORAGE_KEY"

// newClient returns a client that sends its requests with transport.
func newClient(opts Options, transport stall.Doer) (*service.Client, error) {
	url := cmp.Or(opts.Endpoint, "https://"+opts.Account+".blob.core.windows.net")
	options := &service.ClientOptions{
		Transport: storeClient{transport},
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
