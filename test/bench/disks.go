// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// fastDisk and slowDisk compare the hold with the time in which the kernel writes a core file. They
// compare the time until a dump can be downloaded with the time until that file is on the disk,
// zstd has compressed it, and its SHA-256 is computed, as in cpuTime. The spool and the file are in
// the directory of the benchmarks, or on a disk with slowDiskSpeed. The store and the compressed
// file are never on the slow disk.
var (
	fastDisk = benchmark{
		runs:    5,
		results: diskResults("disk_fast", 2),
		onNode: func(ctx context.Context, n *node) (values, error) {
			return n.compareOnDisk(ctx, "disk_fast", filepath.Join(n.dir, "f"))
		},
	}
	slowDisk = benchmark{
		runs:    5,
		results: diskResults("disk_slow", 1.5),
		onNode: func(ctx context.Context, n *node) (v values, err error) {
			dir := filepath.Join(n.dir, "s")
			err = n.bench.withSlowDisk(ctx, dir, func() (err error) {
				v, err = n.compareOnDisk(ctx, "disk_slow", dir)
				return err
			})
			return v, err
		},
	}
)

// diskResults returns the results with a limit for the time until a download. If the store shares
// the disk, 1.5 is the expected ratio: the spool, the parts of the upload and the joined object are
// three copies of the core, and the peer writes two.
func diskResults(prefix string, untilDownload float64) []result {
	return []result{
		{name: prefix + "_hold_vs_file", Unit: "ratio", Peer: "the kernel writes a file", most: 0.8},
		{name: prefix + "_hold_ms", Unit: "ms"},
		{name: prefix + "_until_download_vs_file", Unit: "ratio", Peer: "that file, sync and zstd -1"},
		{name: prefix + "_until_download_vs_file_sha256", Unit: "ratio", Peer: "the same, and SHA-256", most: untilDownload},
		{name: prefix + "_until_download_seconds", Unit: "s"},
	}
}

// compareOnDisk crashes a process with a spool in dir, and another one with a core file there.
func (n *node) compareOnDisk(ctx context.Context, prefix, dir string) (values, error) {
	if n.handler != nil {
		if err := n.stopHandler(); err != nil {
			return nil, err
		}
	}
	if err := n.startHandler(ctx, dir); err != nil {
		return nil, err
	}
	// Both sides begin without the memory that the previous crash has freed; see touched.
	n.env = []string{"IDLE_SECONDS=4"}
	fileHold, fileTotal, err1 := n.crashAndCompress(ctx, dir)
	syscall.Sync()
	hash, err2 := hashCPU(heldMiB << 20)
	var start time.Time
	d, err3 := n.crashAndUpload(ctx, heldMiB, func() error {
		start = time.Now()
		return nil
	})
	total := time.Since(start)
	return values{
		prefix + "_hold_vs_file":                  d.held.Seconds() / fileHold.Seconds(),
		prefix + "_hold_ms":                       d.held.Seconds() * 1000,
		prefix + "_until_download_vs_file":        total.Seconds() / fileTotal.Seconds(),
		prefix + "_until_download_vs_file_sha256": total.Seconds() / (fileTotal + hash).Seconds(),
		prefix + "_until_download_seconds":        total.Seconds(),
	}, errors.Join(err1, err2, err3, n.stopHandler(), n.bench.emptyStore())
}

// crashAndCompress lets the kernel write a core file to dir. It returns the hold, and the time from
// the crash until the file is on the disk and compressed.
func (n *node) crashAndCompress(ctx context.Context, dir string) (held, total time.Duration, err error) {
	syscall.Sync()
	d, err := n.crashWith(ctx, filepath.Join(dir, "core.%P"), random)
	if err != nil {
		return 0, 0, err
	}
	ended := time.Now()
	core := filepath.Join(dir, fmt.Sprint("core.", d.pid))
	_, _, err = n.bench.shell(ctx, `zstd -1 --quiet <"$CORE" >core.zst; sync core.zst`, "CORE="+core) // shell first syncs all disks
	return d.held, d.held + time.Since(ended), errors.Join(err, os.Remove(core))
}
