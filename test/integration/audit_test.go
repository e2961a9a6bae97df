// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"

	"example.io/coredump/test/cluster"
)

var auditRule = regexp.MustCompile("(?s)```yaml\n(- level:.*?)```")

// writeAuditPolicy writes a policy with the rule of docs/security.md, and returns its file.
func (f *fixture) writeAuditPolicy() (string, error) {
	document, err := os.ReadFile(filepath.Join(f.repo, "docs", "security.md"))
	if err != nil {
		return "", err
	}
	rule := auditRule.FindSubmatch(document)
	if rule == nil {
		return "", errors.New("docs/security.md has no audit rule")
	}
	file := filepath.Join(f.dir, "audit-policy.yaml")
	policy := fmt.Appendf(nil, "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n%s", rule[1])
	return file, os.WriteFile(file, policy, 0o600)
}

// awaitLine returns the first whole line that matches an expression in the files that match a glob.
func awaitLine(t *testing.T, glob, expression string) (line string) {
	t.Helper()
	pattern := regexp.MustCompile(`(?m)^.*` + expression + `.*\n`)
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	err := cluster.Poll(ctx, func(context.Context) error {
		files, _ := filepath.Glob(glob)
		for _, file := range files {
			data, err := os.ReadFile(file)
			if line = string(pattern.Find(data)); line != "" || err != nil {
				return err
			}
		}
		return fmt.Errorf("%s has no line with %s", glob, expression)
	})
	if err != nil {
		t.Fatal(err)
	}
	return line
}

func TestAuditLogLeadsToTheDownloadedDump(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "audit")
	f.user(t, "audit-alice", ns, "coredump-downloader")
	f.admin(t, "create", "rolebinding", "-n", ns, "presigner", "--clusterrole=coredump-presigner", "--user=audit-alice")
	older := f.dump(t, core{namespace: ns, pod: "web-0", container: "app", seed: 1, time: time.Now().Add(-time.Hour)})
	latest := f.dump(t, core{namespace: ns, pod: "web-0", container: "app", seed: 2})
	dir := t.TempDir()
	shell(t, dir, "{}", "cat > body")
	for path, args := range map[string][]string{
		"coredumpendpoints/web-0/dump?latest=1":  {"get"},
		"coredumpendpoints/web-0/proxy?latest=1": {"get"},
		"coredumps/" + latest.Name + "/dump":     {"get"},
		"coredumps/" + latest.Name + "/proxy":    {"get"},
		"coredumps/" + latest.Name + "/presign":  {"create", "-f", filepath.Join(dir, "body")},
	} {
		path = api + "/namespaces/" + ns + "/" + path
		f.admin(t, append(args, "--raw", path, "--as=audit-alice")...)
		text := awaitLine(t, f.cluster.AuditLog(), "ResponseComplete.*"+regexp.QuoteMeta(path))
		var event auditv1.Event
		if err := json.Unmarshal([]byte(text), &event); err != nil || event.User.Username != "admin" {
			t.Fatalf("the audit event is %s (%v), want the user admin", text, err)
		}
		contains(t, text, `"impersonatedUser":{"username":"audit-alice"`)
		line := awaitLine(t, filepath.Join(f.dir, "apiserver-*.log"), fmt.Sprintf("auditID=%q", event.AuditID))
		if args[0] == "get" {
			contains(t, line, `"Download started"`)
		}
		if contains(t, line, latest.Name, `user="audit-alice"`); strings.Contains(line, older.Name) {
			t.Errorf("the log of %s is %s, want only the latest dump", path, line)
		}
	}
}

func TestAuditRuleCoversTheLogsOfExits(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "audit-logs")
	f.storeExits(t, ns, time.Now().Add(-2*time.Hour))
	name := f.admin(t, "get", "podcrashes", "-n", ns, "-o=jsonpath={.items[0].metadata.name}")
	path := api + "/namespaces/" + ns + "/podcrashes/" + name + "/log"
	f.admin(t, "get", "--raw", path)
	contains(t, awaitLine(t, f.cluster.AuditLog(), "ResponseComplete.*"+regexp.QuoteMeta(path)), `"username":"admin"`)
}
