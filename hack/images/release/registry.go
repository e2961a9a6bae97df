// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
)

// annotation marks the index of a released image, also in a mirror. Its value is the version.
const annotation = "coredump.example.io/release"

// Options returns the options for requests with the credentials of "docker login".
func Options(ctx context.Context) []remote.Option {
	return []remote.Option{remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain)}
}

// Digest returns the digest of the released image with a tag. It is empty if the tag does not
// exist, or has an image of "make push". An unclear response is an error.
func Digest(ctx context.Context, tag name.Tag) (string, error) {
	found, exists, err := lookUp(ctx, tag)
	if !exists {
		return "", err
	}
	var index v1.IndexManifest
	if json.Unmarshal(found.Manifest, &index) != nil || index.SchemaVersion == 0 {
		return "", fmt.Errorf("cannot check whether %s is released: the response is not a manifest", tag)
	}
	if index.Annotations[annotation] == "" {
		return "", nil
	}
	return found.Digest.String(), nil
}

// RefusesToMove reports whether err, the result of setting a tag, means that the tag is immutable.
// Registries use different codes for that, so each lasting refusal for an existing tag counts.
func RefusesToMove(ctx context.Context, tag name.Tag, err error) bool {
	var response *transport.Error
	if !errors.As(err, &response) || response.StatusCode/100 != 4 || response.Temporary() {
		return false
	}
	_, exists, _ := lookUp(ctx, tag)
	return exists
}

// lookUp returns the manifest of a tag. Only an explicit response means that it does not exist.
func lookUp(ctx context.Context, tag name.Tag) (found *remote.Descriptor, exists bool, err error) {
	found, err = getAsWriter(ctx, tag)
	if err != nil && !isUnknown(err) {
		return nil, false, fmt.Errorf("cannot check whether %s is released: %w", tag, err)
	}
	return found, err == nil, nil
}

// getAsWriter requests the right to push, because some registries deny readers the information
// that a repository does not exist.
func getAsWriter(ctx context.Context, tag name.Tag) (*remote.Descriptor, error) {
	auth, err := authn.Resolve(ctx, authn.DefaultKeychain, tag.Context())
	if err != nil {
		return nil, err
	}
	scopes := []string{tag.Scope(transport.PushScope)}
	writer, err := transport.NewWithContext(ctx, tag.Registry, auth, remote.DefaultTransport, scopes)
	if err != nil {
		return nil, err
	}
	return remote.Get(tag, remote.WithContext(ctx), remote.WithTransport(writer))
}

// isUnknown reports whether the registry has no such tag. A status without a code can be from a
// proxy. Harbor uses the code NOT_FOUND.
func isUnknown(err error) bool {
	var response *transport.Error
	if !errors.As(err, &response) || response.StatusCode != http.StatusNotFound || len(response.Errors) == 0 {
		return false
	}
	code := response.Errors[0].Code
	return code == transport.ManifestUnknownErrorCode || code == transport.NameUnknownErrorCode || code == "NOT_FOUND"
}
