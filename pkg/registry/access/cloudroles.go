// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package access

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
)

// allowedByRBAC begins the reason of each request that RBAC allows; see
// plugin/pkg/auth/authorizer/rbac in Kubernetes. Checking it only saves a further request.
const allowedByRBAC = "RBAC: allowed"

// counterpart is the resource of Kubernetes that is as sensitive as a subresource of this API.
type counterpart struct {
	resource, subresource string
	// role is the ClusterRole that grants the subresource of this API.
	role string
}

// counterparts contains the subresources that return secrets of a process. The subresources proxy
// and presign also require dump; see Checker.AuthorizeDownload.
var counterparts = map[string]counterpart{
	"dump": {resource: "secrets", role: "coredump-downloader"},
	"log":  {resource: "pods", subresource: "log", role: "coredump-log-reader"},
}

// LimitCloudRoles returns an authorizer that does not let a cloud's read-only roles read memory or
// logs. GKE and AKS authorize requests in addition to RBAC, and cannot tell these subresources from
// a record.
//
// A cloud knows a user only by the extra attributes, and RBAC only by the name and the groups. So a
// request that is also allowed without these attributes has been granted on purpose. Any other
// request also needs the permission for its counterpart, in the same namespace or in all.
func LimitCloudRoles(next authorizer.UnconditionalAuthorizer) authorizer.AuthorizerFunc {
	return func(ctx context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
		decision, reason, err := next.Authorize(ctx, a)
		c, sensitive := counterparts[a.GetSubresource()]
		if !sensitive || decision != authorizer.DecisionAllow || strings.HasPrefix(reason, allowedByRBAC) {
			return decision, reason, err
		}
		var failed error
		for _, question := range []authorizer.AttributesRecord{withoutExtras(a), c.question(a)} {
			answer, _, err := next.Authorize(ctx, question)
			if answer == authorizer.DecisionAllow {
				return decision, reason, nil
			}
			failed = errors.Join(failed, err)
		}
		reason = fmt.Sprintf("a role of the cloud allows this only if the user can also get %s; bind the ClusterRole %s",
			path.Join(c.resource, c.subresource), c.role)
		return authorizer.DecisionNoOpinion, reason, failed
	}
}

// withoutExtras returns a request with only the name and the groups of its user.
func withoutExtras(a authorizer.Attributes) authorizer.AttributesRecord {
	return authorizer.AttributesRecord{
		User: &user.DefaultInfo{Name: a.GetUser().GetName(), Groups: a.GetUser().GetGroups()},
		Verb: a.GetVerb(), ResourceRequest: true, APIGroup: a.GetAPIGroup(), APIVersion: a.GetAPIVersion(),
		Namespace: a.GetNamespace(), Resource: a.GetResource(), Subresource: a.GetSubresource(), Name: a.GetName(),
	}
}

// question returns the request for the counterpart, by the same user and in the same scope as a.
func (c counterpart) question(a authorizer.Attributes) authorizer.AttributesRecord {
	return authorizer.AttributesRecord{
		User: a.GetUser(), Verb: "get", ResourceRequest: true, APIVersion: "v1",
		Namespace: a.GetNamespace(), Resource: c.resource, Subresource: c.subresource,
	}
}
