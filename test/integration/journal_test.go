// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/test/cluster"
)

// Without journals, watches would receive dumps and deletions only after the next complete list.
func TestNodeWritesAJournalAndGCRemovesIt(t *testing.T) {
	f := &shared
	d := f.dump(t, core{namespace: f.namespace(t, "journal"), pod: "web-0", container: "app"})
	id := d.Name[strings.LastIndex(d.Name, ".")+1:]
	journals := func() (content string) {
		files, _ := filepath.Glob(filepath.Join(f.store.Data(), journal.Prefix, "*"))
		for _, file := range files {
			data, _ := os.ReadFile(file)
			content += string(data)
		}
		return content
	}
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	err := cluster.Poll(ctx, func(context.Context) error {
		if got := journals(); !strings.Contains(got, "journal/web-0/app/"+id+".json\n") {
			return fmt.Errorf("the journals contain %q, want the record of %s", got, d.Name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if out, err := f.system.GC(t.Context(), "--max-age=87600h", "--max-delete-percent=100"); err != nil || journals() != "" {
		t.Errorf("after gc, the journals contain %q, want none: %v\n%s", journals(), err, out)
	}
}
