// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package fetch downloads core dumps over HTTP. It resumes interrupted downloads and verifies them.
//
// File downloads to a directory, Stream to a writer. A Reader reads parts of a core, and
// verifies only the checksums of its frames. Copy downloads other files. An Object describes the
// server, and a Dump the expected content. Create and Directory save other files atomically.
//
// File and Stream request several pieces of the object in parallel, each with If-Match and the
// strong entity tag of the first response. They decompress the pieces in order, and compute the
// SHA-256 of the core. File writes the core to <name>.core.part, so the next call can resume after
// an error or a kill. The file gets its final name after its SHA-256 matches the record. If a
// server does not support ranges, the object is read sequentially, and File cannot resume.
//
// The package does not trust the server: it never writes more bytes than the Dump announces, and
// the server does not choose file names. It depends on HTTP, zstd and files, but not on Kubernetes.
//
// Downloads consist of many short requests, so that they stay below the timeout of kube-apiserver.
package fetch
