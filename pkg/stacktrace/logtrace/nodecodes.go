// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"cmp"
	"slices"
	"strings"
)

// nodeProperty matches the first word of two properties. The name of a program follows "spawn".
var nodeProperty = newPattern(": '", `^( +)(code|syscall): '(\w+)[' ]`)

// Programs can set the properties to any text, so only these values are kept. They are a part of
// the group of a crash: a further value changes groups.
var (
	nodeCodes = strings.Fields(`E2BIG EACCES EADDRINUSE EADDRNOTAVAIL EAFNOSUPPORT EAGAIN EAI_AGAIN EAI_FAIL
		EBADF EBUSY ECANCELED ECONNABORTED ECONNREFUSED ECONNRESET EDQUOT EEXIST EFBIG EHOSTDOWN EHOSTUNREACH
		EINVAL EIO EISDIR ELOOP EMFILE EMSGSIZE ENAMETOOLONG ENETDOWN ENETUNREACH ENFILE ENOBUFS ENODATA ENODEV
		ENOENT ENOEXEC ENOMEM ENOSPC ENOSYS ENOTCONN ENOTDIR ENOTEMPTY ENOTFOUND ENOTSUP ENXIO EPERM EPIPE EPROTO
		EROFS ESERVFAIL ESRCH ESTALE ETIMEDOUT ETIMEOUT ETXTBSY EXDEV
		MODULE_NOT_FOUND ERR_MODULE_NOT_FOUND ERR_REQUIRE_ESM ERR_DLOPEN_FAILED ERR_PACKAGE_PATH_NOT_EXPORTED
		ERR_HTTP_HEADERS_SENT ERR_STREAM_PREMATURE_CLOSE ERR_STREAM_WRITE_AFTER_END ERR_UNHANDLED_ERROR
		ERR_UNHANDLED_REJECTION ERR_IPC_CHANNEL_CLOSED ERR_WORKER_OUT_OF_MEMORY ERR_TLS_CERT_ALTNAME_INVALID
		CERT_HAS_EXPIRED DEPTH_ZERO_SELF_SIGNED_CERT SELF_SIGNED_CERT_IN_CHAIN UNABLE_TO_VERIFY_LEAF_SIGNATURE
		UNABLE_TO_GET_ISSUER_CERT_LOCALLY`)
	nodeSyscalls = strings.Fields(`accept access bind chdir chmod chown close connect copyfile fstat fsync
		ftruncate getaddrinfo kill link listen lstat mkdir mkdtemp open opendir queryA querySrv read readlink
		realpath rename rmdir scandir send shutdown spawn spawnSync stat symlink unlink utime watch write`)
)

// readProperty notes the code or the system call in a line, if they belong to the error itself.
func (n *nodeTrace) readProperty(line string) {
	switch m := nodeProperty.find(line); {
	case m == nil || m[1]+"  " != n.indent:
	case m[2] == "code" && slices.Contains(nodeCodes, m[3]):
		n.code = m[3]
	case m[2] == "syscall" && slices.Contains(nodeSyscalls, m[3]):
		n.syscall = m[3]
	}
}

// errorType returns Trace.Error, such as "TypeError" or "Error: read ECONNRESET".
func (n *nodeTrace) errorType() string {
	class := cmp.Or(n.err, "uncaught exception")
	if n.code == "" {
		return class
	}
	return class + ": " + strings.TrimSpace(n.syscall+" "+n.code)
}
