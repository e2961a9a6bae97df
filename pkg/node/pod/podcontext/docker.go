// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// With Docker, the logs below kubeletLogs are links to <Logs.Docker>/<id>/<id>-json.log. This
// package builds that path from the ID of the container, and never reads the links. Each line of
// the file is an object; see https://docs.docker.com/engine/logging/drivers/json-file/.

// dockerLog returns the log of a container below the directory of Docker.
func dockerLog(root *os.File, id string) logFile {
	name := id + "/" + id + "-json.log"
	f := logFile{root: root, name: name, rotated: name + ".1"}
	dir, err := open(root, id, unix.O_DIRECTORY)
	switch {
	case err == nil:
		dir.Close()
		f.missing = fmt.Errorf("the container has no file %s: Docker must use the log driver json-file", name)
	case errors.Is(err, fs.ErrNotExist):
		f.missing = ErrLogRemoved
	}
	return f
}

// splitDockerLine is like splitCRILine, for a line of Docker.
func splitDockerLine(raw []byte) (head, content []byte, stream int, more, ok bool) {
	var line struct{ Log, Stream, Time string }
	if json.Unmarshal(raw, &line) != nil {
		return nil, nil, 0, false, false
	}
	// The line in the format of the CRI has the same rules for its time and its stream.
	head, _, stream, _, ok = splitCRILine(fmt.Appendf(nil, "%s %s F", line.Time, line.Stream))
	content, complete := bytes.CutSuffix([]byte(line.Log), []byte("\n"))
	return head, bytes.ReplaceAll(content, []byte("\n"), []byte(" ")), stream, !complete, ok
}
