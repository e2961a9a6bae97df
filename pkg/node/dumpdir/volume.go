// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/publish/upload"
)

const (
	// MaxVolumeFiles is the number of names in a volume that a scan reads.
	MaxVolumeFiles = 1024
	// maxHeld limits the open dumps of a volume. Each needs two descriptors.
	maxHeld = 4
)

// ErrNotDirectory is returned if Volume.Dir exists, but is a file, or has a link or a mount in it.
var ErrNotDirectory = errors.New("not a plain directory")

// Volume finds the dumps in one directory of a tenant's emptyDir. It opens only regular files
// directly in that directory, and creates and renames nothing. It keeps a dump open from its first
// bytes on, because the kubelet removes the volume soon after the end of its pod. It holds no other
// descriptor between scans, so that the volume can be unmounted.
//
// Only one goroutine uses a Volume. The caller must close it.
type Volume struct {
	// Path is the emptyDir. No tenant may control its parents.
	Path string
	// Dir is the directory relative to Path, or "" for Path itself. The tenant controls this text
	// and each of its parts, so each scan looks it up below Path without following a link.
	Dir string
	// Settle is Options.Settle.
	Settle time.Duration

	selection Selection // of the last scan
	held      []*VolumeFile
	// closed contains the other files by their names, until they change.
	closed map[string]closedFile
	// names contains the name of each file of the last scan by its version.
	names map[string]string
	// allPlacesUsed is true if the last scan has used all places for cores and heap dumps, so that
	// it may have skipped one. partial is true if it has not read all names.
	allPlacesUsed, partial bool
}

// closedFile is a file that is not selected, was refused, or was closed to make room for a dump.
type closedFile struct {
	state state
	// unselected is true if another Selection can make the file a dump.
	unselected bool
	// retry is the time from which the file is opened again if it gets a place. Zero means never.
	retry time.Time
}

// Scan opens the new dumps, and returns the number of names that it has read. A missing Dir counts
// as empty, because the pod can create it later. The error wraps fs.ErrNotExist if Path is missing,
// and fs.ErrPermission if the directory or one of its files cannot be opened. After an error, the
// open dumps remain usable.
func (v *Volume) Scan(s Selection) (names int, denied error) {
	v.allPlacesUsed = false
	v.partial = true
	root, err := v.open()
	if errors.Is(err, errNoDir) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	defer root.dir.Close()
	list, err := root.dir.Readdirnames(MaxVolumeFiles)
	if err != nil && err != io.EOF {
		return 0, err
	}
	previous := v.closed
	if !s.equal(v.selection) {
		maps.DeleteFunc(previous, func(_ string, c closedFile) bool { return c.unselected })
	}
	v.selection = s
	v.closed = map[string]closedFile{}
	v.names = map[string]string{}
	for _, name := range list {
		f, err := root.Open(name)
		if errors.Is(err, fs.ErrPermission) {
			denied = err
		}
		if err != nil {
			continue // it is not a regular file, or the next scan tries again
		}
		f.held = true
		v.names[stateOf(&f.stat).version()] = name
		if !v.hold(f, previous[name]) {
			f.Close()
		}
	}
	v.allPlacesUsed = len(v.held) == maxHeld && !slices.ContainsFunc(v.held, isDisplaceable)
	v.partial = len(list) == MaxVolumeFiles
	return len(list), denied
}

// errNoDir means that the emptyDir exists, but Volume.Dir does not.
var errNoDir = errors.New("the directory does not exist")

// open opens the directory. The caller must close it.
func (v *Volume) open() (*Root, error) {
	emptyDir, err := os.OpenFile(v.Path, unix.O_DIRECTORY|unix.O_NOFOLLOW|os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer emptyDir.Close()
	dir, err := (&Root{dir: emptyDir}).openDir(cmp.Or(v.Dir, "."))
	switch {
	case errors.Is(err, unix.ENOENT):
		return nil, errNoDir
	case errors.Is(err, unix.ENOTDIR), errors.Is(err, unix.ELOOP), errors.Is(err, unix.EXDEV), errors.Is(err, unix.ENAMETOOLONG):
		return nil, ErrNotDirectory
	}
	return &Root{dir: dir, leases: true}, err
}

// hold adds a file to the open dumps if it is selected and gets a place, and reports whether it has
// done so. before is the result of the previous scan for its name.
func (v *Volume) hold(f *File, before closedFile) bool {
	now := stateOf(&f.stat)
	if i := slices.IndexFunc(v.held, func(d *VolumeFile) bool { return d.file.stat.Ino == now.ino }); i >= 0 {
		v.held[i].file.base = f.base // it can have another name now
		return false
	}
	if _, displaced := v.closed[f.base]; displaced { // in this scan
		return false
	}
	isNew := before.state != now
	due := !before.retry.IsZero() && !time.Now().Before(before.retry)
	if !isNew && !due {
		v.closed[f.base] = before
		return false
	}
	d := &VolumeFile{file: f}
	if !d.classify(v.selection) {
		v.closed[f.base] = closedFile{state: now, unselected: true}
		return false
	}
	if len(v.held) == maxHeld {
		other := v.displacedBy(d, isNew)
		if other == nil {
			v.closed[f.base] = before
			return false
		}
		v.Leave(other, time.Now())
	}
	v.held = append(v.held, d)
	return true
}

// displacedBy returns the open dump that must be closed for d, or nil. It then waits for a free
// place.
//
//   - A file that is open for writing, such as a log, is closed for all but other such files.
//   - Other files are closed for cores and heap dumps, unless they are being copied.
//   - The incomplete core or heap dump that has been unchanged longest is closed for a new one.
func (v *Volume) displacedBy(d *VolumeFile, isNew bool) *VolumeFile {
	if i := slices.IndexFunc(v.held, isUnfinishedFile); i >= 0 && !isUnfinishedFile(d) {
		return v.held[i]
	}
	if isFile(d) {
		return nil
	}
	if i := slices.IndexFunc(v.held, isDisplaceable); i >= 0 {
		return v.held[i]
	}
	incomplete := slices.DeleteFunc(slices.Clone(v.held), func(d *VolumeFile) bool {
		return isFile(d) || d.seen.complete || d.seen.since.IsZero() // not yet observed
	})
	if !isNew || len(incomplete) == 0 {
		return nil
	}
	return slices.MinFunc(incomplete, byTime)
}

func isFile(d *VolumeFile) bool { return d.Kind() == v1alpha1.KindFile }

func isDisplaceable(d *VolumeFile) bool { return isFile(d) && d.scan == nil }

func isUnfinishedFile(d *VolumeFile) bool {
	return isDisplaceable(d) && d.file.hasWriter() == writerOpen
}

func byTime(a, b *VolumeFile) int { return a.Time().Compare(b.Time()) }

// Finished returns the open dumps that their writers have finished, oldest first. To let no core or
// heap dump wait for other files, it returns one of those only if there is nothing else.
func (v *Volume) Finished() []*VolumeFile {
	var dumps, files []*VolumeFile
	for _, d := range slices.Clone(v.held) {
		switch {
		case d.observe(v.selection) != nil:
			v.Leave(d, time.Now()) // the next scan examines it again
		case d.seen.writer == writerOpen, d.seen.timeUntilFinished(time.Now(), v.Settle) > 0:
		case isFile(d):
			files = append(files, d)
		default:
			dumps = append(dumps, d)
		}
	}
	if len(dumps) == 0 && len(files) > 0 {
		return []*VolumeFile{slices.MinFunc(files, byTime)}
	}
	slices.SortFunc(dumps, byTime)
	return dumps
}

// Held returns the number of open dumps, and whether a core is among them or may wait for a place.
func (v *Volume) Held() (n int, core bool) {
	isCore := func(d *VolumeFile) bool { return d.Kind() == v1alpha1.KindCore }
	return len(v.held), v.allPlacesUsed || slices.ContainsFunc(v.held, isCore)
}

// HandledUntil reports whether all cores and heap dumps that were finished before a time have been
// passed to Leave. It returns false in doubt. The time must precede the last scan.
func (v *Volume) HandledUntil(t time.Time) bool {
	waits := func(d *VolumeFile) bool { return !isFile(d) && d.Time().Before(t) }
	return !v.allPlacesUsed && !v.partial && !slices.ContainsFunc(v.held, waits)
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
	v.closed[d.file.base] = closedFile{state: d.seen.state, retry: retry}
	v.held = slices.DeleteFunc(v.held, func(other *VolumeFile) bool { return other == d })
	d.file.Close()
}

// CloseUnfinishedFiles closes the files that are neither cores nor heap dumps, and are open for
// writing. Their writers can keep them open for as long as they run.
func (v *Volume) CloseUnfinishedFiles() {
	for _, d := range slices.Clone(v.held) {
		if isUnfinishedFile(d) {
			v.Leave(d, time.Now())
		}
	}
}

// Close closes all dumps.
func (v *Volume) Close() {
	for len(v.held) > 0 {
		v.Leave(v.held[0], time.Time{})
	}
}
