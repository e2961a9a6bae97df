// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package registry contains the REST storages of the API group in its subpackages:
//
//	coredump, podcrash           the resources that are stored, and presign, a subresource of coredumps
//	crashgroup                   the resource that counts crashes with the same cause
//	coredumpendpoint             the resource that summarizes the dumps of a pod
//	generic                      the common code of all resources: lists, selectors, watches, visibility
//	download                     the subresources dump and proxy
//	access                       which dumps and crashes a user can see
//	listmeta                     resource versions and continue tokens
//	pollwatch                    watches for a bucket that cannot report changes
//	inflight                     limits for concurrent requests, and for their memory
//	apistatus                    errors as Status errors
//
// The packages do not depend on the type of the object store.
//
// Stores list the oldest key first, but users want the newest crash. The server therefore lists the
// most recent period first, and then earlier ones. For groups, it reads the history and only the
// records that are newer. The history also shows which pods belong to which workload, so a request
// for one workload skips the records of the others.
//
// All watches together can reserve two thirds of the memory budget of the server (package budget).
// cmd/apiserver/app/memory.go has its size. The size of a request is limited in inflight/memory.go
// for lists, in storage/journal/limits.go for watches, and in storage/history/listing.go for
// groups. storage/crashwindow.go decides when a list of all namespaces skips one.
package registry
