// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// StoredModuleType is the media type of an executable or a library that is compressed with zstd, as
// in the store. A client requests it with the header Accept. In the Content-Type of the response,
// the parameters size and sha256 describe the decompressed file, which the client must verify.
const StoredModuleType = "application/vnd.coredump.module+zstd"
