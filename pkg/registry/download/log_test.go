// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/apiserver/pkg/audit"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"
)

// watchedLog is a connection that saves the log when the response begins. That part of the log
// remains if the server is killed.
type watchedLog struct {
	trickle
	log    strings.Builder
	before string
}

func (w *watchedLog) WriteHeader(code int) {
	w.before = w.log.String()
	w.trickle.WriteHeader(code)
}

// requestWithLog sends a request of alice with the audit ID "id-1".
func requestWithLog(t *testing.T, s server, method, query string, header http.Header) *watchedLog {
	t.Helper()
	w := &watchedLog{ResponseRecorder: httptest.NewRecorder(), rate: 1 << 30}
	ctx := audit.WithAuditContext(klog.NewContext(t.Context(), textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(&w.log)))))
	audit.WithAuditID(ctx, "id-1")
	req := httptest.NewRequestWithContext(ctx, method, "/?"+query, nil)
	req.Header = header
	_ = s.serve(w, req, "alice") // the log has the result
	return w
}

func TestDownloadIsLoggedBeforeItsFirstByte(t *testing.T) {
	s := newZeros(zeros{})
	s.dump.Status.Size = 4096
	for _, format := range []string{"core", "tar.gz"} {
		w := requestWithLog(t, s, http.MethodGet, "format="+format, http.Header{})
		for _, want := range []string{`"Download started"`, `user="alice"`, `auditID="id-1"`, `dumpNames="` + s.dump.Name} {
			if !strings.Contains(w.before, want) {
				t.Errorf("%s: before the response, the log is %q, want %s", format, w.before, want)
			}
		}
		if !strings.Contains(w.log.String(), `result="complete"`) {
			t.Errorf("%s: the log is %q, want the end of the download too", format, &w.log)
		}
	}
}

func TestRequestWithoutContentHasOneLine(t *testing.T) {
	for name, c := range map[string]struct {
		method, query string
		header        http.Header
	}{
		"HEAD":         {http.MethodHead, "format=core", http.Header{}},
		"not modified": {http.MethodGet, "format=core", http.Header{"If-None-Match": {"*"}}},
		"changed":      {http.MethodGet, "format=core", http.Header{"If-Match": {`"other"`}}},
		"invalid":      {http.MethodGet, "format=rar", http.Header{}},
	} {
		log := requestWithLog(t, newZeros(zeros{}), c.method, c.query, c.header).log.String()
		if strings.Count(log, "\n") != 1 || !strings.Contains(log, `"Download ended"`) {
			t.Errorf("%s: the log is %q, want only the line Download ended", name, log)
		}
	}
}
