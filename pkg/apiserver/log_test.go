// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	auditinternal "k8s.io/apiserver/pkg/apis/audit"
	"k8s.io/apiserver/pkg/audit/policy"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

func TestOnlyThePermissionForLogsRevealsALog(t *testing.T) {
	t.Parallel()
	const secret = "password=walnut"
	audit := &auditLog{}
	f := start(t, audit.withAudit, func(c *Config) {
		rules := []auditinternal.PolicyRule{{Level: auditinternal.LevelRequestResponse, OmitStages: []auditinternal.Stage{auditinternal.StageRequestReceived}}}
		c.Generic.AuditPolicyRuleEvaluator = policy.NewPolicyRuleEvaluator(&auditinternal.Policy{Rules: rules})
	})
	f.allow(grant{"reader", "get", "podcrashes/log", "shop", ""}, grant{"reader", "get", "podcrashes", "", ""},
		grant{"viewer", "get", "podcrashes", "", ""}, grant{"banker", "get", "podcrashes/log", "bank", ""})
	k, c := storagetest.Exit("shop", "shop-1", "web-0", now)
	storagetest.PutExit(t, f.store, k, c, secret)
	path := shopCrashes + "/" + c.Name + "/log"

	var log v1alpha1.PodCrashLog
	f.get("reader", path, &log)
	if log.Kind != "PodCrashLog" || log.Name != c.Name || log.Text != secret || !slices.Equal(log.Lines, []string{secret}) {
		t.Errorf("GET %s = %+v, want the log with %q", path, log, secret)
	}
	audit.expects(f, "reader", "log", nil)
	f.fails("viewer", path, http.StatusForbidden)
	f.fails("banker", path, http.StatusForbidden)
	f.fails("banker", strings.Replace(path, "shop", "bank", 1), http.StatusNotFound)
	for _, other := range []string{shopCrashes, shopCrashes + "/" + c.Name, shopGroups, shopDumps, shopPods, "/metrics"} {
		if code, _, body := f.try("admin", "GET", other); code != http.StatusOK || strings.Contains(string(body), secret) {
			t.Errorf("GET %s = %d %s, want 200 without the text of the log", other, code, body)
		}
	}

	f.kube.recreate(t, "shop", "shop-2")
	f.fails("reader", path, http.StatusNotFound)
	f.get("admin", path, &log)

	audit.mu.Lock()
	defer audit.mu.Unlock()
	for _, e := range audit.events {
		if e.ResponseObject != nil && strings.Contains(string(e.ResponseObject.Raw), secret) {
			t.Errorf("the audit event for %s contains the text of the log", e.RequestURI)
		}
	}
}

func TestStatusSaysWhyThereIsNoLog(t *testing.T) {
	t.Parallel()
	f := start(t)
	dump := f.put("shop", "web-1", "app", 1, []byte("core"))
	f.fails("admin", shopCrashes+"/"+dump.Name()+"/log", http.StatusNotFound, "no log is stored")
	f.fails("admin", shopCrashes+"/web-1/log", http.StatusNotFound, "not found")

	k, c := storagetest.Exit("shop", "shop-1", "web-0", now)
	storagetest.PutExit(t, f.store, k, c, "fatal")
	path := shopCrashes + "/" + c.Name + "/log"
	storagetest.Put(t, f.store, k.Log(), []byte("damaged"))
	f.fails("admin", path, http.StatusInternalServerError, "corrupt")
	_, err := f.store.Delete(t.Context(), k.Log())
	required.NoError(t, err)
	f.fails("admin", path, http.StatusGone, "has expired")
}
