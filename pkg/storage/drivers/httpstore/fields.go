// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package httpstore

import (
	"fmt"
	"strings"

	"example.io/coredump/pkg/storage"
)

// Missing returns the error for a response that lacks a necessary field.
func Missing(field string) error {
	return fmt.Errorf("%w: the response of the store has no %s", storage.ErrUnavailable, field)
}

// CheckObject returns an error if a response lacks the name, the size or the time of an object.
// Their zero values would make the object seem absent, empty or old, and gc decides by them. A
// name that ends with "/" represents a directory, which needs no description.
func CheckObject(obj storage.Object, hasSize bool) error {
	switch {
	case obj.Key == "":
		return Missing("name of an object")
	case strings.HasSuffix(obj.Key, "/"):
		return nil
	case !hasSize:
		return Missing("size of an object")
	case obj.LastModified.IsZero():
		return Missing("time of an object")
	}
	return nil
}
