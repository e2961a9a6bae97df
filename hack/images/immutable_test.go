// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/remote"

	"example.io/coredump/hack/images/image"
)

// immutable refuses to set a tag twice, even to the same image.
func immutable(status int, code string) fault {
	var tags sync.Map
	return func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPut || !strings.Contains(r.URL.Path, "/manifests/") || strings.Contains(r.URL.Path, "sha256:") {
			return false
		}
		_, exists := tags.LoadOrStore(r.URL.Path, nil)
		if exists {
			http.Error(w, `{"errors": [{"code": "`+code+`", "message": "the tag is immutable"}]}`, status)
		}
		return exists
	}
}

// pushFor publishes an image of gc with the default tag and a version. It reports whether both tags
// then have the same image.
func pushFor(t *testing.T, version, architecture string) (same bool, err error) {
	names, err := references([]string{image.Version, version}, true)
	if err == nil {
		err = publish(t.Context(), names["gc"], small(architecture))
	}
	if err != nil {
		return false, err
	}
	digests := map[string]bool{}
	for _, tag := range names["gc"] {
		found, err := remote.Head(tag)
		if err != nil {
			return false, err
		}
		digests[found.Digest.String()] = true
	}
	return len(digests) == 1, nil
}

func TestPushWorksWithImmutableTags(t *testing.T) {
	for code, status := range map[string]int{
		"TAG_INVALID": http.StatusBadRequest, "DENIED": http.StatusForbidden, "PRECONDITION": http.StatusPreconditionFailed,
	} {
		t.Run(code, func(t *testing.T) {
			config := prepare(t, immutable(status, code))
			for range 2 {
				if same, err := pushFor(t, "first", "amd64"); err != nil || !same {
					t.Fatalf("a push of the first commit returned %t, %v, want both tags on its image", same, err)
				}
			}
			if same, err := pushFor(t, "second", "arm64"); err != nil || same {
				t.Errorf("a push of the second commit returned %t, %v, want only its own tag on its image", same, err)
			}
			_, err := pushFor(t, "second", "amd64")
			wantError(t, "a push of another image with the same version", err, "set another VERSION")
			wantError(t, "the release", releaseFor(t, config, "amd64"), "use another REGISTRY")
		})
	}
}

func TestPushFailsIfANewTagIsRefused(t *testing.T) {
	prepare(t, func(w http.ResponseWriter, r *http.Request) bool {
		refused := r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, image.Version)
		if refused {
			http.Error(w, "quota exceeded", http.StatusForbidden)
		}
		return refused
	})
	_, err := pushFor(t, "first", "amd64")
	wantError(t, "the push", err, "quota exceeded")
}
