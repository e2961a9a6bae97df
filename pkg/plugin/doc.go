// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package plugin contains the libraries of kubectl coredump. Each command has a directory in
// cmd/kubectl-coredump. The answer of info, report and the pages passes these packages:
//
//	cluster, objects     read the records and the objects of Kubernetes
//	podstate, rollout    interpret the status of a pod, and the versions of a workload
//	now                  finds the workloads that fail now
//	inquiry              explains one crash or run with its log (crashlog) and its Events
//	answer               combines all of that into an explain.Explanation
//	explain              chooses the words and the advice
//	facts, pages         print the answer as JSON and HTML; cmd/kubectl-coredump/info prints text
//
// The other packages serve downloads and debuggers: fetch, gdbremote, debuginfod, symbols and
// variables. cli and apierror have what all commands share, and clustertest a fake API server for
// their tests.
//
// Where to begin a change:
//
//	which log is shown                       cluster/logs.go
//	which heap dump or file is offered       explain/offer.go
//	the settings for the dump of a runtime   explain/runtimes.go
//	an exit without a record                 inquiry/runs.go
//	when a container has recovered           podstate/health.go
//	when a workload fails, or is linked      now/state.go, now/evidence.go, now/link.go
//	when a rollout is blamed or rolled back  rollout/judge.go, rollout/advice.go
//	what a rollout has changed               rollout/settings.go
//	when notify sends a message              cmd/kubectl-coredump/notify/event.go and loops.go
//	when gate --wait ends                    cmd/kubectl-coredump/gate/wait.go
package plugin
