// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package apistatus converts errors to Status errors of the Kubernetes API.
//
// A 503 for an unavailable store has no Retry-After, because Kubernetes clients would otherwise
// retry up to ten times before they report the error. It has one if the object was just replaced,
// or if the authorization check failed.
package apistatus

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/access"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/budget"
)

// Kubernetes clients repeat a request up to ten times if the response has Retry-After, and kubectl
// prints nothing during that time. The intervals are therefore short, and the response for an
// unavailable store has no Retry-After.
const (
	// retrySoon is the Retry-After in seconds for a request that will probably succeed soon.
	retrySoon = 1
	// retryLimit is the Retry-After in seconds for a request that exceeds a limit.
	retryLimit = 5
)

// FromError returns the Status error for a request that failed with err. The name is empty for
// lists. FromError logs errors that concern the object store and not the request. The user receives
// only a summary of them, because they can contain internal names.
func FromError(ctx context.Context, err error, resource schema.GroupResource, name string) error {
	checkFailed := errors.Is(err, access.ErrCheckFailed)
	var api apierrors.APIStatus
	switch {
	case err == nil:
		return nil
	case errors.As(err, &api) && !checkFailed: // otherwise it is a Status of kube-apiserver for this server
		return err
	case errors.Is(err, storage.ErrNotFound), errors.Is(err, storage.ErrInvalid): // nothing has an invalid name
		return apierrors.NewNotFound(resource, name)
	case errors.Is(err, storage.ErrTooManyCrashes), errors.Is(err, budget.ErrTooLarge):
		return apierrors.NewRequestEntityTooLargeError(err.Error() + "; " + selectLess + ", or " + thinOut)
	case errors.Is(err, budget.ErrBusy):
		return TooMany("%v; try again later", budget.ErrBusy)
	case errors.Is(err, context.Canceled):
		return apierrors.NewTimeoutError("the request was canceled", 0)
	case errors.Is(err, context.DeadlineExceeded):
		return apierrors.NewTimeoutError("the request timed out; select fewer dumps, or use the parameter limit", 0)
	}
	klog.FromContext(ctx).Error(err, "Failed to serve a request for core dumps", "resource", resource.String(),
		"name", name)
	switch {
	case checkFailed:
		return retry("the authorization check by kube-apiserver failed; try again later")
	case errors.Is(err, storage.ErrCorrupt):
		return corrupt(err)
	case errors.Is(err, storage.ErrChanged):
		return retry("the stored object was replaced during the request; try again")
	case errors.Is(err, storage.ErrUnavailable):
		return apierrors.NewServiceUnavailable("the object store does not answer; try again later")
	case errors.Is(err, storage.ErrArchived):
		return archived(err)
	case errors.Is(err, storage.ErrNoBucket):
		return apierrors.NewInternalError(errors.New(
			"the bucket for core dumps does not exist; an administrator must check the configuration"))
	case errors.Is(err, storage.ErrDenied):
		return apierrors.NewInternalError(errors.New("the object store denies access to the coredump API server"))
	}
	return apierrors.NewInternalError(errors.New("unexpected error; see the log of the coredump API server"))
}

// corrupt returns a 500 with a cause. With this cause, clients do not retry.
func corrupt(err error) error {
	internal := apierrors.NewInternalError(err)
	internal.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: v1alpha1.CauseCorrupt, Message: err.Error()}}
	return internal
}

// archived returns a 409, after which clients do not retry.
func archived(err error) error {
	object := "the stored object"
	if stored, ok := errors.AsType[*storage.Error](err); ok {
		object = stored.Key
	}
	return failure(http.StatusConflict, "Archived", fmt.Sprintf("%s is %v", object, storage.ErrArchived))
}

// retry returns a 503 after which clients retry soon.
func retry(message string) error {
	err := apierrors.NewServiceUnavailable(message)
	err.ErrStatus.Details = &metav1.StatusDetails{RetryAfterSeconds: retrySoon}
	return err
}

// TooMany returns a 429 for a request that exceeds a limit, which is in the message.
func TooMany(format string, limit any) error {
	return apierrors.NewTooManyRequests(fmt.Sprintf(format, limit), retryLimit)
}

// PreconditionFailed returns a 412.
func PreconditionFailed(message string) error {
	return failure(http.StatusPreconditionFailed, "PreconditionFailed", message)
}

// RangeNotSatisfiable returns a 416.
func RangeNotSatisfiable(message string) error {
	return failure(http.StatusRequestedRangeNotSatisfiable, "RangeNotSatisfiable", message)
}

// failure returns a Status error with a reason that Kubernetes does not define.
func failure(code int32, reason metav1.StatusReason, message string) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: code, Reason: reason, Message: message,
	}}
}

// NotFound returns a 404 with a message that helps to find the right object.
func NotFound(resource schema.GroupResource, name, message string) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status:  metav1.StatusFailure,
		Code:    http.StatusNotFound,
		Reason:  metav1.StatusReasonNotFound,
		Details: &metav1.StatusDetails{Group: resource.Group, Kind: resource.Resource, Name: name},
		Message: message,
	}}
}
