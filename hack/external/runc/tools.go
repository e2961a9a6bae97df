// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package runc pins the version of runc that hack/build-tools.sh builds.
package runc

import (
	_ "github.com/opencontainers/runc"
)
