// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package registry contains the REST storages of the API group in its subpackages:
//
//	coredump, podcrash           the resources that are stored, and presign, a subresource of coredumps
//	crashgroup                   the resource that counts crashes with the same cause
//	coredumpendpoint             the resource that summarizes the dumps of a pod
//	generic                      the common code of all resources: lists, selectors, watches, visibility
//	table                        the columns that "kubectl get" prints
//	download                     the subresources dump and proxy
//	access                       which dumps and crashes a user can see
//	listmeta                     resource versions and continue tokens
//	pollwatch                    watches for a bucket that cannot report changes
//	inflight                     limits for concurrent requests, and for their memory
//	apistatus                    errors as Status errors
//	httprange                    HTTP ranges and conditions
//
// The packages do not depend on the type of the object store.
package registry
