// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storagetest

import "syscall"

// dieWithParent kills the server when the test process is killed (prctl(2), PR_SET_PDEATHSIG).
var dieWithParent = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
