// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// problem returns the page for an error of the API, with its status code.
func (v View) problem(err error) (status int, page []byte) {
	title := "The crashes cannot be read"
	message := err.Error()
	switch {
	case apierrors.IsForbidden(err):
		title = "You have no permission to read these crashes"
		message = "An administrator can grant it with the role coredump-viewer, which is part of view. The cluster says: " + message
	case apierrors.IsUnauthorized(err):
		title = "Your login has expired"
		message = "Log in to the cluster again, then reload this page."
	case apierrors.HasStatusCause(err, metav1.CauseTypeUnexpectedServerResponse) && apierrors.IsNotFound(err):
		message = "The cluster does not have the coredump API. Check the context of your kubeconfig."
	case apierrors.IsNotFound(err):
		title = "This crash does not exist"
		message = "It was deleted, or the address is wrong. " +
			"The records of frequent crashes can be removed after some hours, but their groups still count them."
	}
	var api apierrors.APIStatus
	if errors.As(err, &api) {
		status = int(api.Status().Code)
	}
	return cmp.Or(status, http.StatusBadGateway), v.Message(title, message)
}
