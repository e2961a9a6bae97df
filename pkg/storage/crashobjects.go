// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"context"
	"iter"
	"strings"
)

// objects yields the objects after the key *last that nodes have written for crashes in scope and
// for those of other pods, and then the records of the dumps. It sets *last to each key. The caller
// can move it forward within the crash records.
//
// A node writes the record of a dump before it writes that the core is stored. If the dumps were
// listed first, a new dump could look deleted.
func (c *Crashes) objects(ctx context.Context, scope Scope, last *string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		if *last == "" || strings.HasPrefix(*last, CrashesPrefix) {
			for prefix, err := range c.prefixes(ctx, scope) {
				if err != nil {
					yield(Object{}, ListError(err))
					return
				}
				if !c.yieldWritten(ctx, prefix, last, yield) {
					return
				}
			}
			*last = ""
		}
		for obj, err := range c.dumps.Records(ctx, scope, *last) {
			*last = obj.Key
			if !yield(obj, err) {
				return
			}
		}
	}
}

// yieldWritten is objects for one prefix of crash records. It returns false if the list must end.
func (c *Crashes) yieldWritten(ctx context.Context, prefix string, last *string, yield func(Object, error) bool) bool {
	for moved := true; moved; {
		moved = false
		for obj, err := range c.bucket.List(ctx, prefix, *last) {
			*last = obj.Key
			if !yield(obj, ListError(err)) || err != nil {
				return false
			}
			if moved = *last > obj.Key; moved {
				break
			}
		}
	}
	return true
}

// prefixes yields the prefixes of the records for crashes in scope. Without an ID, they are also
// those of other pods.
func (c *Crashes) prefixes(ctx context.Context, scope Scope) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		if _, ok, err := scope.prefix(); !ok || err != nil { // Dumps.Records returns the error
			return
		}
		dir := CrashesPrefix
		if scope.Namespace != "" {
			dir += scope.Namespace + "/"
		}
		id := ""
		if scope.ID != "" {
			id = scope.ID + "." + HashPod(scope.Pod) + "."
		}
		switch {
		case scope.NamespaceUID != "":
			yield(dir+scope.NamespaceUID+"/"+id, nil)
		case id == "":
			yield(dir, nil)
		default:
			for uid, err := range c.bucket.ListDirs(ctx, dir, "") {
				if !yield(dir+uid+"/"+id, err) {
					return
				}
			}
		}
	}
}
