// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package cridockerd pins cri-dockerd, which hack/build-tools.sh builds.
package cridockerd

import _ "github.com/Mirantis/cri-dockerd"
