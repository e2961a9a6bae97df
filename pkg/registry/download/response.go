// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"k8s.io/apiserver/pkg/audit"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

// writeHeader begins the response.
func (t *transfer) writeHeader(w http.ResponseWriter) {
	h := w.Header()
	t.response.SetHeader(h)
	h.Set("Cache-Control", "no-store")
	if t.response.Code != http.StatusNotModified {
		h.Set("Content-Type", t.format.MediaType)
		// Both names are safe in a header; t.name is a DNS name.
		h.Set("Content-Disposition", fmt.Sprintf(`attachment; filename="%s"`, cmp.Or(t.file, t.name+"."+t.format.Name)))
		h.Set("X-Content-Type-Options", "nosniff")
	}
	t.committed = true
	w.WriteHeader(t.response.Code)
}

// audit adds the content of the download to the audit log.
func (t *transfer) audit(ctx context.Context) {
	pairs := []string{
		"coredump.example.io/dumps", strconv.Itoa(t.dumps),
		"coredump.example.io/dump-names", t.dumpNames,
		"coredump.example.io/format", t.format.Name,
		"coredump.example.io/bytes", strconv.FormatInt(t.size, 10),
	}
	if r := t.rangeText(); r != "" {
		pairs = append(pairs, "coredump.example.io/range", r)
	}
	audit.AddAuditAnnotations(ctx, pairs...)
}

// loggedNames returns the names of the first maxLoggedNames dumps, separated by commas.
func loggedNames(records []*v1alpha1.CoreDump) string {
	var names []string
	for _, r := range records[:min(len(records), maxLoggedNames)] {
		names = append(names, r.Name)
	}
	return strings.Join(names, ",")
}

// rangeText returns the range of the response as <first byte>-<last byte>, or "" for a whole
// download.
func (t *transfer) rangeText() string {
	if t.response.Code != http.StatusPartialContent {
		return ""
	}
	return fmt.Sprintf("%d-%d", t.response.Offset, t.response.Offset+t.response.Length-1)
}

// copy sends the archive without compression. Its length is in the header, so that the client
// detects an incomplete download.
func (t *transfer) copy(in io.Reader, source *source) error {
	if err := readAhead(t.client, in, source.length, func() { source.cancel(nil) }); err != nil {
		t.client.abort()
		return cmp.Or(t.client.failure(), err)
	}
	return t.client.flush()
}

// compress compresses and sends the archive. After an error it does not complete the compressed
// stream, so that the client also detects the error when it decompresses the download.
func (t *transfer) compress(c storage.Codec, in io.Reader) error {
	out, err := c.NewWriter(t.client, t.Server.Workers)
	if err != nil {
		return err
	}
	if _, err = io.Copy(out, in); err == nil {
		err = out.Close()
	}
	if err != nil {
		t.client.abort()
		out.Abort()
		// If the client has failed, err can be a consequence.
		return cmp.Or(t.client.failure(), err)
	}
	return t.client.flush()
}
