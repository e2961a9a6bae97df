// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage"
)

// completeRecord adds the fields that are available after the core has been stored. It returns an
// error if the store did not store all bytes.
func completeRecord(c *Core, b *body, obj storage.Object) (*v1alpha1.CoreDump, error) {
	d := c.Record
	if obj.Size != b.read {
		return nil, &storage.Error{Op: "verify", Key: obj.Key, Kind: storage.ErrCorrupt, Err: fmt.Errorf("the store has %d of %d bytes", obj.Size, b.read)}
	}
	now := metav1.Now()
	st := &d.Status
	st.Size = b.core.size
	st.SHA256 = b.core.sha256()
	st.StoredSize = obj.Size
	st.Checksum = obj.Checksum
	st.Codec = string(b.codec)
	st.UploadTime = &now
	if b.lacksEnd() {
		st.Truncated = true
		st.TruncatedReason = spool.ReasonUnfinished.Text()
	}
	if d.Spec.DumpKind() == v1alpha1.KindCore { // the core of a GPU only resembles one
		c.describe(b.info)
	}
	if c.findHeap != nil {
		st.Summary = c.findHeap()
	}
	return d, nil
}

// maxPreview is the size in bytes up to which Preview decompresses a core.
const maxPreview = 1 << 30

// Preview completes the record before the upload, except for the fields about the stored object.
// It needs ReaderAt, and returns ErrGone if the dump is lost.
func (o *Opened) Preview() error {
	if o.Lost != nil {
		return ErrGone
	}
	if o.Codec == storage.CodecNone {
		info, err := corefile.ReadCrashInfo(o.ReaderAt, o.Size)
		o.Record.Status.Size = o.Size
		o.describe(info)
		return err
	}
	b := newBody(&o.Core, io.NewSectionReader(o.ReaderAt, 0, min(o.Size, maxPreview)), Options{MaxSize: maxPreview})
	_, _ = io.Copy(io.Discard, b) // close returns the error
	err := b.close()
	o.Record.Status.Size = b.core.size
	o.describe(b.info)
	if _, cut := errors.AsType[*cutFile](err); cut && o.Size <= maxPreview {
		return nil
	}
	return err
}

// describe adds the process, the summary and the truncation to a record that has its size.
func (c *Core) describe(info corefile.CrashInfo) {
	d := c.Record
	st := &d.Status
	addCrashInfo(d, info)
	if c.Summarize != nil {
		c.Summarize(d, info)
	}
	if st.Size < st.PromisedSize {
		st.Truncated = true
		st.TruncatedReason = cmp.Or(st.TruncatedReason, spool.ReasonIncomplete.Text())
	}
}

// addCrashInfo adds what the core contains about the crash. Values from the source of the dump take
// precedence.
func addCrashInfo(d *v1alpha1.CoreDump, info corefile.CrashInfo) {
	st := &d.Status
	p := &d.Spec.Process
	st.PromisedSize = min(cmp.Or(st.PromisedSize, info.PromisedSize), storage.MaxSize) // the header may be forged
	if d.Spec.Capture.Mode == v1alpha1.CaptureFile {
		correctNameFields(p, info)
	}
	FillProcess(p, info)
}

// correctNameFields corrects fields from the name of a core file with values from the core. The
// name does not contain the path of the program. A number at its end may be the process ID
// (kernel.core_uses_pid) or a part of the name of the program, as in python3.11.
func correctNameFields(p *v1alpha1.Process, info corefile.CrashInfo) {
	pid := fmt.Sprintf(".%d", p.PID)
	if info.Comm != "" && info.Comm == p.Comm+pid {
		p.Comm = info.Comm
		p.PID = info.PID
	} else if path.Base(info.Executable) == p.Executable+pid {
		p.PID = info.PID
	}
	if path.IsAbs(info.Executable) {
		p.Executable = info.Executable
	}
}

// FillProcess adds what the core contains about the process. Known values take precedence. A core
// without a signal is a snapshot, unless the process is known to have ended.
func FillProcess(p *v1alpha1.Process, info corefile.CrashInfo) {
	p.Executable = cmp.Or(p.Executable, info.Executable, p.Comm)
	p.Comm = cmp.Or(p.Comm, info.Comm)
	p.PID = cmp.Or(p.PID, info.PID)
	if p.Signal == 0 && info.Signal > 0 {
		p.Signal = info.Signal
		p.SignalName = corefile.SignalName(int(info.Signal))
	}
	if info.Continued() && p.Signal == 0 && p.Exit == nil {
		p.Snapshot = true
	}
}
