// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package signature computes the hashes that say whether two crashes are the same.
//
// There are three hashes, each for another question:
//
//   - OfStack: did the program crash in the same functions?
//   - Group: is it the same bug, also in another version of the program?
//   - Location: is it certainly the same crash, so that no further dump is needed?
//
// The group of a crash is the function with the bug. Its callers change more often, so they are not
// part of it. Merging two bugs is worse than splitting one, so there are exceptions:
//
//   - A helper such as get, or a function of a dependency, also has its caller.
//   - An abort in a reporter has the reporters and their caller, which is the cause. A reporter is
//     a short function without an epilogue in its unwind information, or has a name such as
//     serverPanic.
//   - A fault in the crash report of a panic or a failed assertion has the group of that error.
//   - A function in a library of the distribution is the cause if the library has source lines or
//     its own directory, or if main or an unnamed function calls it.
//   - A stack overflow has the functions of the recursion, in any order.
//   - A signal from outside has no function if the runtime moves tasks between threads, as in Go.
//   - Without names, a missing page of a mapped file has that file and the build of the program.
//   - An abort in a thread with a function such as watchdog also has three functions of the main
//     thread.
//   - A full heap has no function, because any one can be the next to allocate an object.
//   - A module that the program has loaded is a part of it, also without names.
//   - If a library has called the executable, the executable is the cause, even without lines.
//   - A trace from a log has its error instead of the signal. If memory ran out, it has no function.
//
// The third and the fourth rule compute the same hash for a record, but can read another class or
// trace from a log. In the records of releases up to 0.11.0, Corrected and Coarser connect their
// groups. Only an error during a stop has another hash in the fourth rule, so its earlier
// signatures name the group of the same error at other times. The fifth rule differs only for
// callbacks, and Callback connects their groups.
package signature
