// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/publish/pace"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/atomicfile"
)

const (
	recordSuffix     = ".json"
	coreSuffix       = ".core.json"
	collectionSuffix = ".open"
)

// file is the content of a file in the directory of a Recorder.
type file struct {
	Key   storage.CrashKey
	Crash *v1alpha1.PodCrash
	// Log is the result of storage.EncodeLog, or nil. Crash does not mention it yet, because an
	// older node handler stores only Crash.
	Log []byte `json:",omitempty"`
	// Entries are the entries of the spool that are counted here. They may still exist if
	// the program was killed.
	Entries []string `json:",omitempty"`
}

func newFile(c *publish.Crash) *file {
	f := &file{Key: c.Key(), Crash: c.PodCrash()}
	f.Crash.Status.RepeatDelaySeconds = int32(pace.MinDelay.Seconds())
	return f
}

func (f *file) name(suffix string) string { return f.Key.ID + suffix }

// save writes a file. Run then stores it, unless it is a collection.
func (r *Recorder) save(name string, f *file) error {
	data, err := json.Marshal(f)
	if err == nil {
		err = atomicfile.Write(filepath.Join(r.dir, name), bytes.NewReader(data), 0o600)
	}
	if err != nil {
		return fmt.Errorf("record a crash: %w", err)
	}
	if !strings.HasSuffix(name, collectionSuffix) {
		r.enqueue(name)
	}
	return nil
}

// enqueue passes a file to Run.
func (r *Recorder) enqueue(name string) {
	r.waiting[name] = true
	recordsWaiting.Set(float64(len(r.waiting)))
	r.wake()
}

// wake ends the pause of Run.
func (r *Recorder) wake() {
	select {
	case r.added <- struct{}{}:
	default:
	}
}

// errDamaged is wrapped if a file does not contain a crash.
var errDamaged = errors.New("the record of a crash is damaged")

func (r *Recorder) load(name string) (*file, error) {
	data, err := os.ReadFile(filepath.Join(r.dir, name))
	if err != nil {
		return nil, err
	}
	f := &file{}
	if err := json.Unmarshal(data, f); err != nil {
		return nil, fmt.Errorf("read %s: %w: %w", name, errDamaged, err)
	}
	if f.Crash == nil {
		return nil, fmt.Errorf("read %s: %w: it contains no crash", name, errDamaged)
	}
	return f, nil
}

// recover continues the work of a Recorder that has ended: it ends all collections, and removes the
// entries that they contain.
func (r *Recorder) recover() error {
	if err := os.Mkdir(r.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	files, err := os.ReadDir(r.dir)
	if err != nil {
		return err
	}
	for _, d := range files {
		name := d.Name()
		if strings.HasPrefix(name, atomicfile.Prefix) {
			_ = os.Remove(filepath.Join(r.dir, name)) // the file that it was to replace is unchanged
			continue
		}
		f, err := r.load(name)
		if err != nil {
			continue // damaged by a power failure; it stays for administrators
		}
		for _, entry := range f.Entries {
			if err := r.remove(entry); err != nil {
				r.counted[entry] = true
			}
		}
		if !strings.HasSuffix(name, collectionSuffix) {
			r.enqueue(name)
		} else if err := r.seal(name, f); err != nil {
			return err
		}
	}
	return nil
}
