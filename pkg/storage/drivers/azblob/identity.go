// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"context"
	"os"
	"slices"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"example.io/coredump/pkg/storage"
)

// principalEnv contains the environment variables that select a service principal.
var principalEnv = []string{"AZURE_CLIENT_SECRET", "AZURE_CLIENT_CERTIFICATE_PATH", "AZURE_USERNAME"}

// workloadEnv is the environment variable that the webhook of Workload ID adds to a new pod.
const workloadEnv = "AZURE_FEDERATED_TOKEN_FILE"

func anyIsSet(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return os.Getenv(name) != "" })
}

// usesMachine reports whether newClient uses the managed identity of the machine.
func usesMachine() bool { return !anyIsSet(keyEnv, workloadEnv) && !anyIsSet(principalEnv...) }

// identity returns the identity of the program: a service principal in environment variables, a
// workload identity of Kubernetes, or the managed identity of the machine. An invalid one is an
// error, and does not select the next one. The default chain of the SDK would also run programs
// such as the Azure CLI.
func identity(options policy.ClientOptions) (azcore.TokenCredential, error) {
	switch {
	case anyIsSet(principalEnv...):
		return principal{options}, nil
	case anyIsSet(workloadEnv):
		return azidentity.NewWorkloadIdentityCredential(&azidentity.WorkloadIdentityCredentialOptions{ClientOptions: options})
	}
	managed := &azidentity.ManagedIdentityCredentialOptions{ClientOptions: options}
	if id := os.Getenv("AZURE_CLIENT_ID"); id != "" {
		managed.ID = azidentity.ClientID(id)
	}
	return azidentity.NewManagedIdentityCredential(managed)
}

// principal is the service principal in the environment. It reads the certificate again for each
// token, which is valid for about an hour, so that the file can appear and change at any time.
type principal struct{ options policy.ClientOptions }

// GetToken implements azcore.TokenCredential.
func (p principal) GetToken(ctx context.Context, opts policy.TokenRequestOptions) (azcore.AccessToken, error) {
	credential, err := azidentity.NewEnvironmentCredential(&azidentity.EnvironmentCredentialOptions{ClientOptions: p.options})
	if err != nil {
		return azcore.AccessToken{}, &storage.MissingCredentialsError{Err: err,
			Expected: "a service principal in AZURE_TENANT_ID, AZURE_CLIENT_ID, and AZURE_CLIENT_SECRET or AZURE_CLIENT_CERTIFICATE_PATH"}
	}
	return credential.GetToken(ctx, opts)
}
