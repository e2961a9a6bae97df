// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package identity finds the pod and the container that a core dump belongs to.
//
//   - Container is the result.
//   - Resolver identifies a crashed process by its cgroup. It retries, and stores the result in the
//     entry of the dump.
//   - Sources looks up the container, for Resolver, at the container runtime (CRI) and in the
//     Kubernetes API (Kubernetes). It also identifies core files, which other programs have
//     written, by the names in their paths. These names are claims of the pod.
//   - Kubernetes.Confirm updates the settings of a Container if kube-apiserver was too slow.
//
// One of the runtime and the API is enough, because each can be unavailable, but they must not
// contradict each other. Labels and names alone are no proof. Likewise, runs are one workload only
// if their owner has a generateName, because a name such as sync-pgsql also looks generated.
package identity
