// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package test contains the tests of whole programs:
//
//	integration  with a Kubernetes control plane and an S3 server, but without pods
//	e2e          on a node with a kubelet, containerd and crashing pods
//	platforms    on nested nodes that imitate k3s, Docker and kind, with the Helm chart
//	demo         runs "make demo", and checks that it leaves nothing behind
//	snapshots    with running programs, also on emulated processors
//	artifacts    with the rendered chart, the manifests and the scripts of the folder artifacts
//	policies     with the accounts and policies of artifacts/s3; "make test-ceph" adds Ceph RGW
//	released     with data and settings of the releases
//	corpus       with crashes of packaged programs
//	oomshapes    with recorded memory curves of programs that the kernel has killed
//	bench        measures them
//	soak         kills them at random during crashes, and lets the store fail
//
// These packages help tests:
//
//	cluster      starts the control plane, the S3 server, a node, and the programs
//	scale        models the bucket of a cluster with many crash loops
//	crash        crashes a process with a given core_pattern
//	kerneltest   does so in tests, and changes other settings of the kernel
//	required     skips tests in a quick run, or if their programs are not installed
//	checkout     clones the work tree, for tests of make targets
//	browser      opens the pages of kubectl coredump ui
//	editor       opens cores as VS Code does with artifacts/examples/launch.json
//	ports        reserves ports for servers
//	pty          opens a terminal
//	transcript   finds the commands in documents
//	hostile      contains texts of attackers
//
// The tests of this package itself compare documents with the code, and check the flags and the
// --help text of all programs.
//
// The end-to-end tests need a mounted cgroup v2 hierarchy, also next to those of v1, and network
// namespaces. They use the directories of a real node, such as /var/coredump and /run/containerd.
// The logs of their last run are in /tmp/coredump-test-e2e.logs. With COREDUMP_E2E=required, they
// fail if they cannot run.
//
// Each file in e2e/testdata/deaths tests a death of a container, in its own namespace. It contains
// steps with their expected output, and then the manifests:
//
//	kubectl create -f app.yaml
//	record deployment/pay
//	kubectl delete -f app.yaml --cascade=foreground
//	info $CRASH 'exit code 1: missing setting' 'DATABASE_URL is not set'
//
//	-- app.yaml --
//	apiVersion: apps/v1
//	...
//
// The format is github.com/rogpeppe/go-internal/testscript. e2e/script_test.go describes the steps,
// and e2e/images_test.go has the images. "make e2e E2E=TestDeaths/pay" runs one file. TestVersions
// runs those in e2e/testdata/versions, which follow an incident to its repair. The files in
// e2e/testdata/tickets need minutes or more packages, so they run only with these commands:
//
//	test/e2e/testdata/tickets/build-image.sh /tmp/tickets.tar
//	COREDUMP_TICKETS=/tmp/tickets.tar make e2e E2E=TestTickets
//
// TestUnsafeFrontProxyOfTheClusterIsLogged in package integration needs Kubernetes 1.34, because
// later versions refuse its configuration. "make test-all" runs it only with micromamba and without
// COREDUMP_COMPILE. Otherwise it is NOT TESTED.
//
// The tests of .NET, Erlang and cgo need time, so they run only with "make e2e RUNTIMES=all".
//
// With COREDUMP_BACKOFF=1, the kubelet uses its default back-off of five minutes. This command
// checks the counts of 312 quick deaths on an idle node:
//
//	COREDUMP_ROUNDS=24 make e2e E2E=TestQuickDeaths
//
// This command checks that info prints the same answer throughout several loops. A subtest can
// follow the name, as in TestLateQuestions/evictions:
//
//	COREDUMP_LATE=1 make e2e RUNTIMES=all E2E=TestLateQuestions
//
// In "make e2e-vm", only the node runs in the virtual machine of hack/vm/run.sh, whose image of 1
// GiB is built once from the apt sources of this machine. VM_TESTS in the Makefile selects the
// tests, which must use onNode for the files and processes of the node. Package snapshots also
// boots two small machines, one with ARM64 and SVE, and one without XSAVE.
//
// That machine has Linux 6.1, cgroup v2, containerd 1.6, AppArmor and systemd-coredump. It covers
// mode pipe with the Helm chart: crashes, pod identity, memory limits, OOM kills, snapshots,
// crashes of the host, systemd-sysctl, a reboot and the uninstallation. "make e2e-vm VM=NAME"
// selects another machine, which "make test-all" leaves out:
//
//   - linux-5.10 supports all these tests.
//   - selinux has Debian 13, Linux 6.12, containerd 1.7, and SELinux enforcing for all but
//     containerd. It supports all, except for AppArmor and a process in its own user namespace.
//   - arm64 has Linux 6.1 and kubelet 1.38. It supports crashes, pod identity, snapshots and
//     crashes of the host. The others are not tested on it.
//
// "make soak" checks that no crash is lost or counted twice, that dumps have the right bytes, and
// that nothing leaks. It runs for an hour, or as long as SOAK says, and prints its SEED. Its
// package comment lists the conditions, and what it needs. "make test-all" runs a minute of it.
//
// "make test-unit" kills 30 snapshots of each program. This command kills 1,000:
//
//	go test ./pkg/node/capture/snapshot -timeout=0 -run=TestKilledCopier -kills=1000
//
// The shell blocks of the documents run in package integration, as the user in the comment <!-- run
// as: NAME -->. A session is a console block with prompts and output. The comment <!-- test: NAME
// --> before it names the test that runs it; see transcript.Owned. "E2E_UPDATE=1 make e2e
// E2E=TestDocumentedSessionsSucceed" updates the output of the sessions that need a node.
package test
