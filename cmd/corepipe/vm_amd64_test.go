// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build vm

package main

import "testing"

// Some real processors lack protection keys, so this test also runs on the emulated one.
func TestP24_ProtectionKeysApplyInVM(t *testing.T) {
	if !hasProtectionKeys() {
		t.Fatal("the processor has no protection keys, want the feature pku of hack/vm/variants.sh")
	}
	testProtectionKeys(t)
}
