// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package plugin contains kubectl coredump. Each command has a package below commands. The
// following libraries make the answer of info, report and the pages. Each can call those above it:
//
//	explain              chooses the words and the advice for a record and its explain.Evidence
//	podstate, rollout    interpret the status of a pod, and the versions of a workload
//	cluster              reads the records, and the objects of Kubernetes (objects)
//	inquiry              collects the log (crashlog) and the Events of one crash or run
//	triage               finds the workloads that fail now
//	answer               adds the dumps and the group, and relates a crash to what fails now
//	facts, pages         print the answer as JSON and HTML; commands/info prints text
//
// fetch transfers a dump, and resumes after interruptions. dumpfiles arranges it and its programs
// on this machine. gdbremote, debuginfod, symbolize and variables serve debuggers. cli and apierror
// have what all commands share, and clustertest a fake API server for their tests. installed finds
// coredump's own objects for status and admin.
//
// Where to begin a change:
//
//	a new source of facts about a crash      explain/evidence.go
//	which failure of a run has the title     podstate/join.go, pkg/crash/crashrun
//	the timeline of a run                    inquiry/course.go, explain/timeline.go
//	which log is shown                       cluster/logs.go
//	which heap dump or file is offered       explain/offer.go
//	the settings for the dump of a runtime   explain/runtimes.go
//	advice for a restriction of the pod      explain/restrictions.go
//	an exit without a record                 inquiry/runs.go
//	when a container has recovered           podstate/health.go
package plugin
