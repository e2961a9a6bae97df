// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// dockerLines returns the log that Docker writes for a text on stderr.
func dockerLines(t *testing.T, text string) string {
	t.Helper()
	const chunk = 16 << 10
	var log strings.Builder
	for line := range strings.Lines(text) {
		for ; line != ""; line = line[min(len(line), chunk):] {
			quoted, err := json.Marshal(line[:min(len(line), chunk)])
			must(t, err)
			fmt.Fprintf(&log, `{"log":%s,"stream":"stderr","time":"2026-01-02T03:04:05.1Z"}`+"\n", quoted)
		}
	}
	return log.String()
}

// newDockerLogs returns logs in which the container cid has a directory, and the path of its log.
func newDockerLogs(t *testing.T) (Logs, string) {
	t.Helper()
	l, _ := newLogs(t, nil)
	l.Docker = t.TempDir()
	must(t, os.Mkdir(filepath.Join(l.Docker, cid.ContainerID), 0o700))
	return l, filepath.Join(l.Docker, cid.ContainerID, cid.ContainerID+"-json.log")
}

func TestLogOfDockerIsReadLikeALogOfTheCRI(t *testing.T) {
	l, name := newDockerLogs(t)
	long := strings.Repeat("<é>", 10<<10)
	must(t, os.WriteFile(name+".1", []byte(dockerLines(t, long+"\nTraceback (most recent call last):\n")), 0o640))
	must(t, os.WriteFile(name, []byte(dockerLines(t, "  File \"/app/a.py\", line 3, in total\nKeyError: 1\n")), 0o640))
	var want string
	for _, text := range []string{long, "Traceback (most recent call last):", `  File "/app/a.py", line 3, in total`, "KeyError: 1"} {
		want += "2026-01-02T03:04:05.1Z stderr " + text + "\n"
	}
	if got := tail(t, l, crashed); got != want {
		t.Errorf("tail ends with %q, want the four lines of both files in the format of the CRI", got[max(0, len(got)-300):])
	}
	trace, err := l.FatalTrace(t.Context(), cid, crashed, time.Date(2026, 1, 2, 3, 4, 6, 0, time.UTC))
	if err != nil || trace == nil || trace.Error != "KeyError" || trace.Frames[0].Function != "total" {
		t.Errorf("FatalTrace = %+v, %v; want KeyError in total", trace, err)
	}
}

func TestMissingLogOfDockerSaysWhy(t *testing.T) {
	l, name := newDockerLogs(t)
	if _, err := l.End(cid, crashed); err == nil || !strings.Contains(err.Error(), "log driver json-file") {
		t.Errorf("without the file, End returns %v; want the name of the log driver", err)
	}
	must(t, os.Remove(filepath.Dir(name)))
	if _, err := l.End(cid, crashed); !errors.Is(err, ErrLogRemoved) {
		t.Errorf("without the container, End returns %v; want ErrLogRemoved", err)
	}
}

func TestP10_NoLinkIsFollowedToALogOfDocker(t *testing.T) {
	l, name := newDockerLogs(t)
	victim := filepath.Join(l.Docker, "victim-json.log")
	must(t, os.WriteFile(victim, []byte(dockerLines(t, "secret\n")), 0o640))
	must(t, os.Symlink("../victim-json.log", name))
	must(t, os.Symlink(victim, filepath.Join(l.Root, "team_web-0_u1/app/0.log")))
	if got, err := l.tail(cid, crashed); len(got) > 0 || err == nil {
		t.Errorf("tail = %q, %v; want an error, and nothing of the other container", got, err)
	}
}
