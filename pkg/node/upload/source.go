// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package upload uploads the finished dumps of a node to the object store.
//
// The packages dumpdir and pipeline find the dumps by repeated scans (Scans), and offer them to a
// Pool. The Pool completes the record of each dump, compresses the core, and commits both to the
// store. Only then does it remove the dump from the node. It retries failed uploads without a
// limit. It does not analyze crashes: a dump brings its own Summarizer.
package upload

import (
	"context"
	"errors"
	"io"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
)

// Dump refers to a finished dump on this node.
type Dump interface {
	// ID identifies the dump on this node. A new file at the same path has another ID.
	ID() string
	// Path is the place of the dump on this node. Logs contain it in the key dump.
	Path() string
	// Namespace returns the namespace, or "" while it is unknown. Namespaces take turns.
	Namespace() string
	// Open opens the dump for one upload attempt. It returns ErrGone or ErrChanged if there is
	// nothing to upload. After other errors, the upload is retried.
	Open() (*Opened, error)
	// Release is called when the pool no longer has the dump, because it is stored, quarantined,
	// gone or changed. It is not called at a shutdown.
	Release()
}

// Delayed is a Dump that should not be uploaded at once. It needs no worker while it waits.
type Delayed interface {
	// Due returns the earliest time of the upload, or zero. A shutdown ignores it.
	Due() time.Time
}

// Core describes the core file of a dump.
type Core struct {
	// Record contains what the source knows: names, process, capture, and the complete size of the
	// core.
	Record *v1alpha1.CoreDump
	// ID is the same each time the same dump is opened, also after a restart. See storage.NewID.
	ID string
	// Codec is the compression of the file.
	Codec storage.Codec
	// Size is the length of the file in bytes.
	Size int64
	// Summarize is nil if the record gets no summary.
	Summarize Summarizer
	// IsEnd reports whether the last TailSize bytes of a heap dump, without compression, are those
	// of a whole one. It is nil for other kinds, and if the record already shows a truncation.
	IsEnd func(tail []byte) bool

	// findHeap calls Opened.FindHeap, or is nil.
	findHeap func() *v1alpha1.CrashSummary
}

// Summarizer adds the summary and the crash group to the record of a core, which already describes
// the process. info is what the core contains about the crash.
type Summarizer func(d *v1alpha1.CoreDump, info corefile.CrashInfo)

// TailSize is the number of bytes that show the end of a heap dump.
const TailSize = 32

// Opened is a dump that is open for one upload attempt.
type Opened struct {
	Core
	File File
	// ReaderAt reads File at any offset. It is nil for a pipe, which only Pool.Stream accepts.
	ReaderAt io.ReaderAt
	// Lost is nil unless the dump's data no longer exists, so that nothing can be read. If an
	// earlier attempt has stored the dump, the pool calls File.Remove as usual. Otherwise it calls
	// Lost, which records the loss and removes the rest of the dump. Errors are retried.
	Lost func(ctx context.Context) error
	// Identify completes the record of a core file with data from Kubernetes. It returns an error
	// if the data is temporarily unavailable, and ErrGone if it has removed a dump that must not be
	// stored. It is nil if the record is complete.
	Identify func(ctx context.Context, d *v1alpha1.CoreDump) error
	// Context returns the files of the crash context. It may be nil. It is called once, after the
	// record has been identified, and must return soon after ctx ends. If it fails, or if the files
	// are invalid or exceed storage.MaxContextSize, the dump is uploaded without a context.
	Context func(ctx context.Context) ([]contextarchive.File, error)
	// FindHeap returns the summary of a heap dump, or nil. It may be nil. It is called after the
	// body is stored and before the record, and may take minutes, during which other uploads have
	// all workers. It must return soon after ctx ends, as it does when the shutdown begins.
	FindHeap func(ctx context.Context) *v1alpha1.CrashSummary
	// Quarantine moves a damaged file to the quarantine, where it is kept but not uploaded. Only
	// compressed files need it.
	Quarantine func(reason QuarantineReason, problem string) error
}

// File is an open dump. Only one goroutine uses it at a time. At the end of the file, Read returns
// ErrChanged instead of io.EOF if the file has changed since it was opened.
type File interface {
	io.ReadCloser
	// Remove removes the file from the node. It returns ErrChanged if the file has changed or was
	// replaced.
	Remove() error
}

var (
	// ErrGone is returned if a dump no longer exists.
	ErrGone = errors.New("the dump no longer exists")
	// ErrChanged is returned if a dump has changed since it was offered. The next scan of its
	// source finds it again.
	ErrChanged = errors.New("the dump has changed")
	// ErrIdentity is wrapped by errors for a dump that waits for the identity of its pod.
	ErrIdentity = errors.New("failed to identify the pod of the dump")
)

// QuarantineReason is the reason for a quarantine. It is a label value of metrics.
type QuarantineReason string

// Reasons for a quarantine.
const (
	QuarantineNotCore      QuarantineReason = "not-a-core"
	QuarantineUnidentified QuarantineReason = "unidentified"
	QuarantineTooLarge     QuarantineReason = "too-large"
	QuarantineCorrupt      QuarantineReason = "corrupt-compression"
)

// QuarantineReasons contains all reasons for a quarantine.
var QuarantineReasons = []QuarantineReason{
	QuarantineNotCore, QuarantineUnidentified, QuarantineTooLarge, QuarantineCorrupt,
}
