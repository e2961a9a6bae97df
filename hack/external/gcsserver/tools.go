// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package gcsserver pins the Cloud Storage server that hack/build-tools.sh builds.
package gcsserver

import (
	_ "github.com/fsouza/fake-gcs-server"
)
