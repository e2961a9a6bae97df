// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"context"
	"fmt"
	"regexp"
	"time"

	"example.io/coredump/pkg/storage"
)

const (
	// Prefix is the prefix of the journals. They have no suffix .json, because nodes cannot replace
	// such objects in Google Cloud Storage.
	Prefix = storage.NodePrefix + "changes/"
	// maxKeys is the maximum number of keys in a journal. A node cannot store as many records
	// between two checks.
	maxKeys = 500
	// idleTime is the time for which an Index keeps keys that no watch uses.
	idleTime = 5 * time.Minute
	// keepTime is the time without new records after which no Index needs the keys of a journal.
	keepTime = 2 * idleTime
)

// journalKey matches the keys of journals. The name is a result of rand.Text.
var journalKey = regexp.MustCompile("^" + Prefix + "[A-Z2-7]{26,}$")

// list returns the journals in the bucket.
func list(ctx context.Context, b storage.Bucket) (journals []storage.Object, err error) {
	for obj, err := range b.List(ctx, Prefix, "") {
		if err != nil {
			return nil, storage.ListError(err)
		}
		if journalKey.MatchString(obj.Key) {
			journals = append(journals, obj)
		}
	}
	return journals, ctx.Err() // the list may be incomplete
}

// Clear removes all journals. An Index lists the records again when a journal disappears. A Writer
// creates its journal again with its next record. After an error, clients that watch
// receive deletions later.
func Clear(ctx context.Context, b storage.Bucket) error {
	journals, err := list(ctx, b)
	var keys []string
	for _, obj := range journals {
		keys = append(keys, obj.Key)
	}
	if err == nil && len(keys) > 0 {
		_, err = b.Delete(ctx, keys...)
	}
	if err != nil {
		return fmt.Errorf("remove the journals below %s: %w", Prefix, err)
	}
	return nil
}
