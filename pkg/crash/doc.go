// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package crash says what happened in a crash. Summary converts the crash information of the core
// and the stack traces into the summary of a CoreDump. SetExit describes a container that ended
// without a core, with the trace from its log. Other functions explain stored records.
//
// The packages below it do the work. Each one imports only those before it in this list:
//
//   - frames finds the roles of each frame, from tables of names and paths.
//   - cause finds the kind of the error and the function that caused it, from the roles.
//   - hang finds the threads that explain why a process did not continue.
//   - signature computes the hashes of groups and locations, for each version of the rule.
//   - text contains the wording.
//
// The rule determines which crashes share a group. Its first version is frozen in package
// firstrule. Five further packages use the results: crashgroup counts the crashes of each group,
// crashversion finds the version that introduced a bug, crashloop finds the beginning of a loop,
// table defines the columns of lists, and memory explains the memory usage before an OOM kill.
// Package lastwords chooses the lines of a log that say why, and the class of their error. Package
// podexit explains an exit from what Kubernetes knows about it, and crashrun orders the failures of
// one run. Package optout reads whether a pod may be recorded, emptydir finds the directory from
// which its dumps are collected, and javaoptions reads the heap limit of Java in its spec.
//
// Growth alone proves no leak. Memory grows in the same way while a program loads data, or has not
// yet collected its garbage. The explanation names all causes that the evidence allows, and the
// step that separates them.
//
// Memory in Python is assigned to a variable, not to a type, because counts of types include
// garbage. corestack follows references from modules and running functions. Its limits count work,
// not time, so a busy node gets the same answer later.
//
// A container that is ready after a failure may fail again. Each purpose has its own rule for that:
//
//	record a termination with exit code 0   two short runs
//	count a crash as a repeat               another crash within 16 minutes
//	explain an exit by its newest record    same pod, container and code, while repeats can wait
//	explain another exit code by a core     ten seconds after its dump, or while repeats can wait
//	show a ready container as failing       two restarts, and no recovery yet
//	stop a rollout                          three failures and not ready, or three kills by a probe
//	send a message                          three failures in five minutes, or six in a row
//
// Where to begin a change:
//
//	words for an error, or its kind          text, cause/kind.go
//	the rule for groups                      frames; never change a row of a released rule
//	the class of an error                    lastwords/class.go; it determines groups
//	an error of the kernel that gets advice  lastwords/refusal.go
//	the level or meaning of a log line       pkg/stacktrace/logline; its roles determine groups
//	when a logged trace is the cause         pkg/stacktrace/logtrace/logged.go
//	which exit a core file explains          pkg/node/pipeline/join.go
//	the cause of an OOM kill, and advice     memory/kill.go, memory/blame.go, memory/next.go
//	the Python variable that holds memory    pkg/stacktrace/language/python/heap.go
//	the Java field that holds memory         pkg/stacktrace/hprof; its name is in label.go
//	what a shortened record keeps            finish.go
//	the frame at which debug opens           cause.go
package crash
