// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package coredump

// DebugAnnotation names the dump that a pod of kubectl coredump debug opens. It is not a setting.
const DebugAnnotation = GroupName + "/coredump"
