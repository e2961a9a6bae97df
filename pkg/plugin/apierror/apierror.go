// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package apierror interprets errors of kube-apiserver for both the commands and the pages.
package apierror

import (
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// StatusAdvice follows the error of an unavailable API.
const StatusAdvice = "An administrator can check the installation with kubectl coredump status."

// APIMissing reports whether the server does not have the API group, as opposed to an object in it.
// Up to Kubernetes 1.37, the response is then plain text. From 1.38 on, it is a Status with a fixed
// message; see k8s.io/apiserver/pkg/util/notfoundhandler.
func APIMissing(err error) bool {
	var api apierrors.APIStatus
	if !errors.As(err, &api) || !apierrors.IsNotFound(err) {
		return false
	}
	plainText := apierrors.HasStatusCause(err, metav1.CauseTypeUnexpectedServerResponse)
	return plainText || api.Status().Message == "404 page not found"
}
