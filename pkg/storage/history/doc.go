// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package history stores the crash groups of a namespace, which outlive the crashes that they
// count. gc adds crashes to the history before it removes them. Reader adds the crashes that are
// not in the history yet.
//
// A namespace has one object, which never changes:
//
//	_gc/history/<namespace>/<namespace UID>/<number>.json
//
// gc writes a new object with the next number, which replaces all with lower numbers, and then
// deletes those. An object contains the IDs of the crashes that it counts. So no crash is counted
// twice or lost, at whatever point gc stops.
//
// A crash loop or a large cluster has tens of thousands of records, and lists of them take seconds.
// So a history states when it was complete, and Reader lists only the later records of a large
// namespace; see ManyRecords. A node reports that it has stored an older one with this object:
//
//	_node/late/<namespace>
//
// Reader then lists all records, until gc has written a complete history again. It also does so
// while nodes or gc are from release 21d51f4, and it lists all records after a damaged one. If a
// node has not reported a late record, it is counted after the next run of gc. The object has one
// byte, and gc never removes it.
//
// Keys do not show the workload of a record, but the history does for those that it counts, and so
// for their pods. Readers of one workload use that to skip the records of others; see Neighbors.
//
// Only one of two concurrent runs can write a number, if the store has conditional writes. In other
// stores, runs must not overlap. Clusters that share a bucket have separate histories, because the
// UIDs of their namespaces differ. The object _gc/history/<cluster UID>.json shows since when all
// crashes of a cluster are counted.
package history
