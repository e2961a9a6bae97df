// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"time"
)

// LoopEndsAfter is the time without a crash after which a crash loop has ended. The kubelet waits
// for up to 5 minutes, and resets its back-off when a container has run for 10 minutes. It also
// covers nodes of release 21d51f4, which collect repeats for 10 minutes.
const LoopEndsAfter = 16 * time.Minute
