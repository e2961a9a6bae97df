// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package delve pins the version of the debugger that opens cores of Go programs.
package delve

import _ "github.com/go-delve/delve/cmd/dlv"
