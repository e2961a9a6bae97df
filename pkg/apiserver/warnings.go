// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"regexp"

	"k8s.io/client-go/rest"
)

// unknownSelector matches the warning with which Kubernetes up to 1.30 answers the authorization
// check of each request with a selector. It ignores the selector, as RBAC does in all versions.
var unknownSelector = regexp.MustCompile(`^unknown field "spec\.resourceAttributes\.(field|label)Selector"$`)

// warningFilter logs the warnings of kube-apiserver, except for unknownSelector.
type warningFilter struct{}

// HandleWarningHeaderWithContext implements rest.WarningHandlerWithContext.
func (warningFilter) HandleWarningHeaderWithContext(ctx context.Context, code int, agent, text string) {
	if !unknownSelector.MatchString(text) {
		rest.WarningLogger{}.HandleWarningHeaderWithContext(ctx, code, agent, text)
	}
}
