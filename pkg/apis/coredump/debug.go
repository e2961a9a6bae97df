// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package coredump

// DebugAnnotation of a pod of the command debug names its dump. It is not a setting.
const DebugAnnotation = GroupName + "/coredump"
