// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package argo pins Argo Rollouts for the test of artifacts/examples/argo-rollouts.
package argo

import _ "github.com/argoproj/argo-rollouts/pkg/apis/rollouts"
