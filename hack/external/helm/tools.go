// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build tools

// Package helm pins the version of Helm that renders and tests the chart.
package helm

import _ "helm.sh/helm/v4/cmd/helm"
