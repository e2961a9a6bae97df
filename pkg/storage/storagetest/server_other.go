// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package storagetest

import "syscall"

// dieWithParent has no effect, because only Linux has such a setting.
var dieWithParent *syscall.SysProcAttr
