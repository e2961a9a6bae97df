// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/publish/upload"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/sparse"
)

const (
	// MaxVolumeFiles is the number of names in a volume that a scan reads.
	MaxVolumeFiles = 1024
	// maxHeld limits the open dumps of a volume. Each needs two descriptors.
	maxHeld = 4
)

// Volume finds the heap dumps and cores in an emptyDir of a tenant. It opens only regular files
// directly in it, and creates and renames nothing. It keeps a dump open from its first bytes on,
// because the kubelet removes the volume soon after the end of its pod. It holds no other
// descriptor between scans, so that the volume can be unmounted.
//
// Only one goroutine uses a Volume. The caller must close it.
type Volume struct {
	// Path is the directory. No tenant may control its parents.
	Path string
	// Settle is Options.Settle.
	Settle time.Duration

	held []*VolumeFile
	// closed contains the other files by their names, until they change.
	closed map[string]closedFile
	// names contains the name of each file of the last scan by its version.
	names map[string]string
	// allPlacesUsed is true if the last scan has used all places, so that it may have skipped a
	// dump. partial is true if it has not read all names.
	allPlacesUsed, partial bool
}

// closedFile is a file that is not a dump, was refused, or was closed to make room for a new dump.
type closedFile struct {
	state state
	// retry is the time from which the file is opened again if a place is free. Zero means never.
	retry time.Time
}

// VolumeFile is an open dump in a volume.
type VolumeFile struct {
	// Format is empty for a core.
	Format v1alpha1.DumpFormat

	file  *File
	codec storage.Codec
	seen  observation
}

// Scan opens the new dumps, and returns the number of names that it has read. copies is the value
// of podcopy.Annotation of the pod. After an error, the open dumps remain usable.
func (v *Volume) Scan(copies string) (int, error) {
	v.allPlacesUsed = false
	v.partial = true
	root, err := v.open()
	if err != nil {
		return 0, err
	}
	defer root.dir.Close()
	names, err := root.dir.Readdirnames(MaxVolumeFiles)
	if err != nil && err != io.EOF {
		return 0, err
	}
	previous := v.closed
	v.closed = map[string]closedFile{}
	v.names = map[string]string{}
	for _, name := range names {
		f, err := root.Open(name)
		if err != nil {
			continue // it is no regular file, or the next scan tries again
		}
		f.held = true
		v.names[stateOf(&f.stat).version()] = name
		if !v.hold(f, previous[name], copies) {
			f.Close()
		}
	}
	v.allPlacesUsed = len(v.held) == maxHeld
	v.partial = len(names) == MaxVolumeFiles
	return len(names), nil
}

// open opens the directory. The caller must close it.
func (v *Volume) open() (*Root, error) {
	dir, err := os.OpenFile(v.Path, unix.O_DIRECTORY|unix.O_NOFOLLOW|os.O_RDONLY, 0)
	return &Root{path: v.Path, dir: dir, leases: true}, err
}

// hold adds a file to the open dumps if it is a dump and gets a place, and reports whether it has
// done so. before is the result of the previous scan for its name.
func (v *Volume) hold(f *File, before closedFile, copies string) bool {
	now := stateOf(&f.stat)
	if i := slices.IndexFunc(v.held, func(d *VolumeFile) bool { return d.file.stat.Ino == now.ino }); i >= 0 {
		v.held[i].file.base = f.base // it can have another name now
		return false
	}
	if _, displaced := v.closed[f.base]; displaced { // in this scan
		return false
	}
	due := len(v.held) < maxHeld && !before.retry.IsZero() && !time.Now().Before(before.retry)
	if before.state == now && !due {
		v.closed[f.base] = before
		return false
	}
	d := &VolumeFile{file: f}
	if !d.recognize() || d.isCopy(copies) {
		v.closed[f.base] = closedFile{state: now}
		return false
	}
	if !v.freePlace() {
		return false
	}
	v.held = append(v.held, d)
	return true
}

// freePlace reports whether another dump can be held. If necessary, it closes the incomplete dump
// that has been unchanged longest, which then waits for a free place.
func (v *Volume) freePlace() bool {
	if len(v.held) < maxHeld {
		return true
	}
	incomplete := slices.DeleteFunc(slices.Clone(v.held), func(d *VolumeFile) bool {
		return d.seen.complete || d.seen.since.IsZero() // not yet observed
	})
	if len(incomplete) > 0 {
		v.Leave(slices.MinFunc(incomplete, byTime), time.Now())
	}
	return len(incomplete) > 0
}

func byTime(a, b *VolumeFile) int { return a.Time().Compare(b.Time()) }

// Finished returns the open dumps that their writers have finished, oldest first.
func (v *Volume) Finished() (finished []*VolumeFile) {
	for _, d := range slices.Clone(v.held) {
		if d.observe() != nil {
			v.Leave(d, time.Time{})
		} else if d.seen.writer != writerOpen && d.seen.timeUntilFinished(time.Now(), v.Settle) <= 0 {
			finished = append(finished, d)
		}
	}
	slices.SortFunc(finished, byTime)
	return finished
}

// Held returns the number of open dumps, and whether a core is among them or may wait for a place.
func (v *Volume) Held() (n int, core bool) {
	return len(v.held), v.allPlacesUsed || slices.ContainsFunc(v.held, func(d *VolumeFile) bool { return d.Format == "" })
}

// HandledUntil reports whether all dumps that were finished before a time have been passed to
// Leave. It returns false in doubt. The time must precede the last scan.
func (v *Volume) HandledUntil(t time.Time) bool {
	return !v.allPlacesUsed && !v.partial && !slices.ContainsFunc(v.held, func(d *VolumeFile) bool { return d.Time().Before(t) })
}

// Has reports whether the last scan has found a file with a VolumeFile.Version.
func (v *Volume) Has(version string) bool { return v.names[version] != "" }

// Name returns the name of the file with a version, like VolumeFile.Name.
func (v *Volume) Name(version string) string { return printable(v.names[version]) }

// Remove removes the closed dump with a version. It returns upload.ErrChanged if the file has
// changed since Leave, or is open for writing.
func (v *Volume) Remove(version string) error {
	name := v.names[version]
	root, err := v.open()
	if err != nil {
		return err
	}
	defer root.dir.Close()
	f, err := root.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	now := stateOf(&f.stat)
	if now.version() != version || now != v.closed[name].state || f.hasWriter() == writerOpen {
		return upload.ErrChanged
	}
	delete(v.names, version)
	return f.Remove()
}

// Leave closes a dump. If its file remains, scans ignore it until it changes, or until the time
// retry unless that is zero.
func (v *Volume) Leave(d *VolumeFile, retry time.Time) {
	v.closed[d.file.base] = closedFile{d.seen.state, retry}
	v.held = slices.DeleteFunc(v.held, func(other *VolumeFile) bool { return other == d })
	d.file.Close()
}

// Close closes all dumps.
func (v *Volume) Close() {
	for len(v.held) > 0 {
		v.Leave(v.held[0], time.Time{})
	}
}

// recognize reads the format of the file, and reports whether it is a dump.
func (d *VolumeFile) recognize() bool {
	codec, head := readHead(d.file)
	d.codec = codec
	d.Format = heapFormat(head)
	_, err := corefile.ReadHeader(bytes.NewReader(head))
	isCore := err == nil && strings.HasPrefix(d.file.base, corePrefix)
	return isCore || d.Format != ""
}

func (d *VolumeFile) isCopy(pattern string) bool {
	return d.Format == "" && (podcopy.IsMarked(d.file.file) || podcopy.Matches(pattern, d.file.base))
}

// observe updates the observation. It returns an error if the file is no longer a dump.
func (d *VolumeFile) observe() error {
	f := d.file
	writer := f.hasWriter() // first, so that the size is final if there is none
	if f.unchanged() != nil {
		if err := unix.Fstat(int(f.file.Fd()), &f.stat); err != nil || f.stat.Nlink > 1 {
			return cmp.Or(err, upload.ErrChanged)
		}
	}
	seen := observation{state: stateOf(&f.stat), complete: d.seen.complete, writer: writer, since: time.Now()}
	if seen.state != d.seen.state {
		if !d.recognize() {
			return upload.ErrChanged
		}
		// Only a copy shows whether a compressed file is complete.
		seen.complete = d.codec != storage.CodecNone || d.IsComplete(f, f.stat.Size)
	}
	seen.follow(&d.seen)
	d.seen = seen
	return nil
}

// Name returns the name of the file, quoted if it contains unprintable characters.
func (d *VolumeFile) Name() string { return printable(d.file.base) }

// Version identifies the content of the file in its volume, also after a restart.
func (d *VolumeFile) Version() string { return d.seen.state.version() }

func (s state) version() string { return fmt.Sprint(s.ino, "-", s.modified().UnixNano()) }

// Time returns the time at which the file was finished. It is the change time, which a tenant
// cannot set, unless the removal of the file has replaced that.
func (d *VolumeFile) Time() time.Time {
	s := d.seen.state
	if d.file.stat.Nlink == 0 && s.changed().Sub(s.modified()).Abs() < maxSettle {
		return s.modified()
	}
	return s.changed()
}

// Size returns the length of the dump and the disk usage of its file, in bytes. A compressed heap
// dump states no length, so it has the length of its file.
func (d *VolumeFile) Size() (length, used int64) {
	if d.codec == storage.CodecZstd {
		zstdWindow.Lock()
		defer zstdWindow.Unlock()
	}
	i, _ := probe(d.file) // Content reports damage
	return i.length(d.file), min(d.file.stat.Size, d.file.stat.Blocks*512)
}

// Content returns the dump without its compression. storage.Codec.NewReader describes its
// errors. The caller must close it, and then call Unchanged.
func (d *VolumeFile) Content(ctx context.Context) (io.ReadCloser, error) {
	d.seen.offered = true
	return d.codec.NewReader(&storage.SourceReader{Context: ctx, Reader: sparse.NewReader(d.file.file, d.file.stat.Size)})
}

// Unchanged returns upload.ErrChanged if the file has changed since it was finished.
func (d *VolumeFile) Unchanged() error { return d.file.unchanged() }

// IsComplete reports whether size bytes of Content in r are the whole dump.
func (d *VolumeFile) IsComplete(r io.ReaderAt, size int64) bool {
	if d.Format == "" {
		header, err := corefile.ReadHeaderAt(r, size)
		return err == nil && size >= header.PromisedSize
	}
	return hasEnd(d.Format, r, size)
}

// LacksEnd reports whether the file is known to be incomplete. Only a copy shows that for a
// compressed one.
func (d *VolumeFile) LacksEnd() bool { return !d.seen.complete }

// Settled notes that a copy of the file is incomplete, and reports whether the file has already
// waited like an incomplete one. Otherwise, Finished returns it again after that time.
func (d *VolumeFile) Settled() bool {
	settled := !d.seen.complete
	d.seen.complete = false
	return settled
}

// Remove removes the file, unless it is gone or has changed.
func (d *VolumeFile) Remove() error {
	if err := d.file.Remove(); !errors.Is(err, upload.ErrChanged) {
		return err
	}
	return nil
}
