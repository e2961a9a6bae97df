// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package krew pins the version of krew that hack/build-tools.sh builds.
package krew

import _ "sigs.k8s.io/krew/cmd/krew"
