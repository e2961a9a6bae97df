// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package pollwatch implements watches for a bucket, which cannot report changes. While a client
// watches, a poller lists the keys in scope every few seconds, from an index in memory (package
// journal), and compares them with the previous list. It reads only new records. All watches of the
// same scope and view share a poller. The poller keeps its state for some minutes after its last
// watch has ended, so that clients can resume.
//
// Two rules ensure that a client ends up with the state of the bucket, even with several servers
// and wrong clocks:
//
//   - Clients receive only dumps that a poll has found. The deletion of other dumps could not be
//     reported.
//   - A watch resumes only from a set of records that is known exactly, by its fingerprint (package
//     listmeta). For any other resource version the client gets 410 Expired and lists again.
//
// Pollers and watchers reserve their memory in the budget of the server (memory.go). A poller of
// all namespaces of a Partitioned source skips those that fail or are slow: it keeps their last
// known records, and reports their changes later.
//
// Changes are delivered at least once. Changes of the same object are delivered in order. If an
// object gets another record, as a crash does when its dump is stored, it is modified.
package pollwatch
