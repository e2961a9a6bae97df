// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package node contains the packages of the programs on each node: nodehandler and corepipe.
//
// A core that a pod writes to the dump directory takes the shortest way:
//
//  1. dumpdir finds the file when it is finished.
//  2. corequeue connects it with the analysis, and lets the exit of its container claim it.
//  3. upload stores it, and then removes it from the node.
//
// A crash that the kernel passes to the node takes this way:
//
//  1. setup configures the kernel and installs corepipe, so that the kernel passes crashes on.
//  2. capture works while the kernel holds the process: it describes the process, finds the stack
//     traces and copies the core. It contains no Kubernetes code.
//  3. spool keeps the crash on the disk until it is in the store.
//  4. pipeline decides whether the dump is kept, and completes the crash; see pipeline/steps.go.
//     It learns from pod which pod has crashed, and what that pod allows.
//  5. publish makes the Events, the metrics and the record of the crash. upload stores its dump.
//
// With --capture-exits, a container that fails without a core begins at 4, and has no entry in the
// spool. pod/exits finds it, pod/podcontext reads the trace in its log, and pod/memoryusage has the
// samples of its memory.
//
// Package collect moves the dumps in an emptyDir to the spool. Not all rules apply to the dumps
// that pods write themselves:
//
//	source                          spool  limits, opt-outs  steps in pipeline/steps.go
//	pipe, socket                    yes    yes               all
//	emptyDir: heap dump, other      yes    yes               all
//	  file, or second core
//	emptyDir: the only core         yes    yes               identify and identifyCluster, then
//	                                                         package corequeue
//	dump directory                  no     only opt-outs     none
//
// The dump directory bypasses the spool because an entry needs free space. On a full disk, only an
// upload can free some. Package ibmarchive reads the archives of core-dump-handler, which are only
// uploaded.
//
// Package podrequest serves the snapshots and copies that pods request. Package linux reads /proc,
// and works with the files and namespaces of other processes. Package health reports the state of
// the node handler to the kubelet, and restarts failed parts.
//
// In cmd/nodehandler/app, crashes.go connects the parts that need the spool, and run.go the others.
//
// Tenants share the simultaneous captures. A node copies only a few cores at a time, and one
// namespace can use half of that number. Only the node handler knows the namespaces, so corepipe
// asks it first, and limits the captures itself only if it gets no answer. Otherwise a burst of
// crashes in one pod would cost other tenants their cores.
//
// In mode pipe, the node handler has no access to other processes. Each snapshot and each reading
// of a heap therefore begins with a test crash: the node handler crashes a process of its own, and
// the kernel starts corepipe as root. The decision about that crash contains the request; see
// setup/snapshots.go.
//
// A dump is a repeat only if the whole stack is equal. Different bugs often crash in the same
// instruction, for example in strlen. The first dumps in an hour are kept, because later ones add
// little.
//
// The spool survives interruptions. An entry moves from incoming to ready with a rename, and a lock
// shows whether its writer is alive. Each entry passes through a fixed list of steps. After a
// restart, the node handler scans the spool and runs the steps that are missing. A dump that may
// lack data is always marked as truncated.
//
// The node handler keeps running. If it cannot change the kernel settings or open a socket, it
// tries again while uploads continue. The kernel setting core_pattern, which names corepipe, stays
// in place when the node handler stops, so that updates lose no dumps.
//
// The node learns of exits from the container runtime, because the status of a pod is late. The
// kubelet can remove a run within a second, so a log that is closed makes the node look at once.
// The node saves the end of the log and the memory usage in the spool while the verdict waits. It
// does not subscribe to the events of the runtime, because a stuck subscriber blocks containerd.
//
// Where to begin a change:
//
//	a file of /proc in the crash context      capture/process/files.go
//	state that survives a restart             spool/statekinds.go
//	when a file in an emptyDir is finished    dumpdir/volumefile.go, pod/identity/runstate.go
//	sockets of container runtimes             pod/identity/cri.go
//	evidence about an exit                    pipeline/exits.go
//	which exits are OOM kills                 pod/memoryusage/kills.go
//	what waits for kube-apiserver             pipeline/confirm.go, pipeline/provisional.go
//	a core for which the disk has no space    capture/direct.go, pipeline/direct.go
//	files that were removed from the spool    pipeline/lost.go
//	how tenants share captures and snapshots  pod/admission/admitter.go, spool/share.go
//	a counter of crashes                      CaptureEnded in publish/reporting
package node
