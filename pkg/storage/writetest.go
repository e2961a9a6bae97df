// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"context"
	"errors"
	"strings"
)

// WriteTestKey is the key of the object with which nodes test the store. All nodes use the same
// one, because they cannot delete it. The suffix is not .json, because nodes cannot replace such
// objects in Google Cloud Storage.
const WriteTestKey = NodePrefix + "write-test"

// PutTestObject stores a small text under key, with one unconditional request.
func PutTestObject(ctx context.Context, b Bucket, key string) error {
	return putTestObject(ctx, b, key, false)
}

func putTestObject(ctx context.Context, b Bucket, key string, ifAbsent bool) error {
	const text = "Nodes write this object to find out whether the store accepts dumps.\n"
	_, err := b.Put(ctx, key, strings.NewReader(text),
		PutOptions{IfAbsent: ifAbsent, MaxSize: int64(len(text)), ContentType: "text/plain"})
	return err
}

// checkWritable writes a small object in the ways in which Commit writes a dump. It returns an
// error that wraps ErrRefused if the store is full or does not support one of them, such as
// conditional writes. Other errors do not count, because they can concern this object only: stores
// limit the rate of writes to one object, and with a retention policy, they deny its replacement.
func (d *Dumps) checkWritable(ctx context.Context) error {
	for _, ifAbsent := range []bool{false, true} {
		if err := putTestObject(ctx, d.bucket, WriteTestKey, ifAbsent); errors.Is(err, ErrRefused) {
			return err
		}
	}
	return nil
}
