// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package corpus grades how well crashes of packaged programs are explained. The directory
// scenarios contains scripts that crash the programs, and expected.yaml the error and the function
// of each cause. hack/external/corpus builds their image, and test/e2e runs them.
//
// In testdata, a file NAME.jsonl contains the stacks that a version stored, and NAME.txt the table
// that package crash reaches with them. info.txt is the table for the output of "kubectl coredump
// info". The tests fail if a grade becomes worse. E2E_UPDATE=1 stores new and better results, but
// no worse ones. To accept one, change its grade in the table, in a commit with the reason.
//
// Only the first line about a crash is graded. A scenario counts if that line names the error and
// blames the right function for each cause. It counts separately if a cause expects no function.
// grade.go describes the grades.
//
// "make corpus" runs all scenarios on a node, and prints their table. It needs Debian 12 on x86-64,
// micromamba, npm and g++, and keeps an image of 1.6 GiB in the cache. "make e2e" runs only the
// small scenarios.
//
// "make corpus" also opens one core of each scenario with "kubectl coredump debug", after its pod
// is deleted. gdb must print the native frames of info; see CompareBacktrace.
//
// To add a program, add its package to hack/external/corpus, a script to scenarios, and its causes
// to expected.yaml, and run "E2E_UPDATE=1 make corpus". Redis, Valkey, ripgrep and the programs in
// Go do not always crash at the same place. CORPUS_RUNS=6 repeats each cause, and
// _output/corpus.jsonl contains the stacks. Add those that differ to varying.jsonl.
//
// without-log.jsonl contains the cores of .NET and Ruby before the trace in their log is added.
package corpus
