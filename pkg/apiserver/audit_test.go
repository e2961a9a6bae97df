// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	auditinternal "k8s.io/apiserver/pkg/apis/audit"
	"k8s.io/apiserver/pkg/audit/policy"
)

// auditLog stores audit events.
type auditLog struct {
	mu     sync.Mutex
	events []auditinternal.Event
}

func (l *auditLog) ProcessEvents(events ...*auditinternal.Event) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range events {
		l.events = append(l.events, *e.DeepCopy())
	}
	return true
}

func (*auditLog) Run(<-chan struct{}) error { return nil }
func (*auditLog) Shutdown()                 {}
func (*auditLog) String() string            { return "auditLog" }

// withAudit lets a server write its audit events to the log.
func (l *auditLog) withAudit(c *Config) {
	c.Generic.AuditBackend = l
	rules := []auditinternal.PolicyRule{{Level: auditinternal.LevelMetadata}}
	c.Generic.AuditPolicyRuleEvaluator = policy.NewPolicyRuleEvaluator(&auditinternal.Policy{Rules: rules})
}

// expects waits for an event of the user with all annotations. Their names have a common prefix.
func (l *auditLog) expects(f *fixture, user, subresource string, annotations map[string]string) {
	f.t.Helper()
	f.eventually("an audit event", func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return slices.ContainsFunc(l.events, func(e auditinternal.Event) bool {
			for name, value := range annotations {
				if e.Annotations["coredump.example.io/"+name] != value {
					return false
				}
			}
			return e.ObjectRef != nil && e.ObjectRef.Subresource == subresource && e.User.Username == user
		})
	})
}

func TestAuditLogContainsDownloads(t *testing.T) {
	t.Parallel()
	log := &auditLog{}
	f := start(t, log.withAudit)
	f.put("shop", "web-0", "app", 1, []byte("12345"))
	k := f.put("shop", "web-0", "app", 2, []byte("0123456789"))
	f.tar("admin", shopPods+"/web-0/proxy?format=tar", "")
	log.expects(f, "admin", "proxy", map[string]string{"dumps": "2", "format": "tar", "bytes": "15"})
	code, _, got := f.try("admin", "GET", shopDumps+"/"+k.Name()+"/dump?format=core", "Range", "bytes=2-4")
	if code != http.StatusPartialContent || string(got) != "234" {
		t.Fatalf("GET of a range = %d %q, want 206 with 234", code, got)
	}
	log.expects(f, "admin", "dump", map[string]string{"range": "2-4", "format": "core", "dump-names": k.Name()})
}

func TestAuditLogNamesOnlyTheFirstDumps(t *testing.T) {
	t.Parallel()
	log := &auditLog{}
	f := start(t, log.withAudit)
	var names []string
	for minutes := 41; minutes > 0; minutes-- {
		names = append(names, f.put("shop", "web-0", "app", minutes, []byte("core")).Name())
	}
	f.tar("admin", shopPods+"/web-0/dump?format=tar", "")
	log.expects(f, "admin", "dump", map[string]string{"dumps": "41", "dump-names": strings.Join(names[:40], ",")})
}
