// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"

	"example.io/coredump/pkg/util/atomicfile"
)

// waitingDir is the directory in the spool with a file for each exit that waits. Older node
// handlers ignore it.
const waitingDir = "exits"

func (w *Watcher) fileOf(e *Exit) string {
	return filepath.Join(w.Path(), waitingDir, url.PathEscape(e.Key())+".json")
}

// keep saves an exit that waits, if it has changed. The kubelet can remove its container and its
// log before a new node handler starts.
func (w *Watcher) keep(p *pending) error {
	e := *p.Exit
	if !w.KeepsText {
		e.Evidence = e.WithoutText()
		e.Text = nil
	}
	data, err := json.Marshal(&e)
	sum := sha256.Sum256(data)
	if err == nil && sum != p.saved {
		file := w.fileOf(&e)
		err = errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), atomicfile.WriteUnsynced(file, bytes.NewReader(data), 0o600))
	}
	if err != nil {
		return fmt.Errorf("save an exit that waits: %w", err)
	}
	p.saved = sum
	return nil
}

// discard removes the file of an exit that is finished.
func (w *Watcher) discard(e *Exit) error {
	if e.Join != nil {
		w.joins.Delete(e.Join.FileID)
	}
	if err := os.Remove(w.fileOf(e)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// restore returns the saved exits that are not finished, and removes all other files. After a power
// failure, a file can be empty. The exit then begins again, if the runtime still has it.
func (w *Watcher) restore() (all []*Exit) {
	dir := filepath.Join(w.Path(), waitingDir)
	files, _ := os.ReadDir(dir)
	for _, f := range files {
		file := filepath.Join(dir, f.Name())
		data, err := os.ReadFile(file)
		e := &Exit{}
		valid := err == nil && json.Unmarshal(data, e) == nil && w.fileOf(e) == file && !e.hasDamagedJoin()
		if valid && !w.isFinished(e) {
			all = append(all, e)
			if e.Join != nil {
				w.joins.Store(e.Join.FileID, e.Namespace)
			}
		} else {
			_ = os.Remove(file) // the next start tries again
		}
	}
	return all
}

func (w *Watcher) isFinished(e *Exit) bool {
	if e.Kills > 0 {
		return e.Kills <= w.finishedKills(e.ContainerID)
	}
	return w.finished(e.ContainerID)
}
