// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"bytes"
	"context"
	"errors"
	"os/exec"
	"sync"
)

// ErrNoXML is wrapped by the error of OpenRemotely for a gdb that cannot read a core from the
// server: the remote protocol describes registers, threads and libraries in XML.
var ErrNoXML = errors.New("this gdb does not support XML")

// withXML contains the paths that lacksXML has accepted. compare opens several cores, and each
// check takes about 0.1 seconds.
var withXML sync.Map

// lacksXML reports whether the gdb at a path says that it was built without its XML parser, as in
// conda-forge.
func lacksXML(ctx context.Context, path string) bool {
	if _, ok := withXML.Load(path); ok {
		return false
	}
	out, _ := exec.CommandContext(ctx, path, "-nx", "--configuration").Output() // its next start reports an error
	if bytes.Contains(out, []byte("--without-expat")) {
		return true
	}
	withXML.Store(path, nil)
	return false
}
