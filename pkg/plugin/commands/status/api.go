// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/installed"
	"example.io/coredump/pkg/plugin/triage"
)

// checkAPI lists one record. The pods of the API server only explain the result.
func (in *installation) checkAPI(ctx context.Context) (row, error) {
	if in.apiService == nil {
		return row{"API", broken, []string{"the APIService does not exist. " + in.reinstall()}}, nil
	}
	// The namespace controller needs only the discovery, which works without the store.
	group := "/apis/" + v1alpha1.SchemeGroupVersion.String()
	advice := "Until this is fixed, deleted namespaces stay Terminating. " + see("coredumpapiunavailable")
	failure, err := try(ctx, in.GetJSON(group))
	if failure == "" && err == nil {
		advice = see("coredumpstorerequestsfailing")
		records := in.GetJSON(group, "namespaces", in.Namespace, "podcrashes")
		failure, err = try(ctx, records.Param("limit", "1"))
	}
	if err != nil {
		return row{}, fmt.Errorf("list the records of crashes: %w", err)
	}
	r := row{name: "API"}
	switch c := meta.FindStatusCondition(in.apiService.Status.Conditions, "Available"); {
	case failure == "":
		r.note("lists records")
	case c == nil:
		r.add(broken, "the APIService is not available", failure)
	case c.Status != metav1.ConditionTrue:
		r.add(broken, "the APIService is not available", c.Reason+": "+c.Message)
	default:
		r.add(broken, "the APIService is available, but requests fail", failure)
	}
	for _, d := range installed.OfProgram(in.deployments, installed.APIServer) {
		p := triage.Assess(d, installed.OfProgram(in.pods, installed.APIServer), in.now)
		if p.Status == triage.Running {
			continue
		}
		if failure != "" {
			p.Explain(ctx, in.Session)
		}
		r.note(p.Describe(in.now)...)
		if p.Status == triage.Starting && p.ReadyPods == 0 {
			r.verdict = starting
		}
	}
	if r.verdict == broken {
		r.add(broken, advice)
	}
	return r, nil
}

// try sends a request to the coredump API once, and returns why it has failed, or "". It returns an
// error if the failure says nothing about that API. A 401 is a failure of that API, because
// kube-apiserver has just accepted the user.
func try(ctx context.Context, request *rest.Request) (failure string, err error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	body, err := request.MaxRetries(0).DoRaw(ctx) // Do drops the text of a 503
	var status metav1.Status
	_ = json.Unmarshal(body, &status) // the proxy in kube-apiserver sends plain text
	switch {
	case err == nil:
		return "", nil
	case errors.Is(err, context.DeadlineExceeded):
		return "no answer in time", nil
	case cli.HTTPStatus(err) == 0:
		return "", err
	case apierrors.IsForbidden(err):
		return "", cli.Errorf(cli.ExitForbidden, "%s", cmp.Or(status.Message, err.Error()))
	}
	return cmp.Or(status.Message, strings.TrimSpace(string(body)), err.Error()), nil
}

// checkStore returns a row if the store of quickStart exists, and is not ready.
func (in *installation) checkStore(ctx context.Context) (rows []row) {
	for _, s := range installed.OfProgram(in.statefulSets, installed.QuickStart) {
		p := triage.Assess(s, ownedBy(in.pods, s), in.now)
		if p.Status == triage.Running {
			continue
		}
		p.Explain(ctx, in.Session)
		r := row{"Store", starting, p.Describe(in.now)}
		if p.Status == triage.Starting {
			r.add(starting, "The nodes and the API need this store. Try again in a minute.")
		} else {
			r.add(broken, "See docs/install/trial.md#the-store-of-quickstart")
		}
		rows = append(rows, r)
	}
	return rows
}
