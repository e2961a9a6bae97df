// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"example.io/coredump/pkg/corefile/corefiletest"
)

// sparseGzip and ordinaryGzip compare the CPU time of apiserver for a tar.gz with the time for the
// SHA-256 of as many bytes, which a client needs to verify it. The sparse core has five times
// --size, and its memory is one hole. The ordinary core has a quarter of --size. The limits are for
// processors with instructions for that hash; others have lower ratios.
var (
	sparseGzip   = gzipBenchmark("gzip_sparse", 0.9, func(b *bench) (string, error) { return b.sparseCore(5 * b.size) })
	ordinaryGzip = gzipBenchmark("gzip_ordinary", 10, func(b *bench) (string, error) { return b.core(b.size / 4) })
)

func gzipBenchmark(prefix string, limit float64, newCore func(*bench) (string, error)) benchmark {
	return benchmark{
		results: []result{
			{name: prefix + "_cpu_s", Unit: "s"},
			{name: prefix + "_cpu_vs_sha256", Unit: "ratio", Peer: "SHA-256 of as many bytes", most: limit},
		},
		measure: func(ctx context.Context, b *bench) (values, error) {
			core, err := newCore(b)
			if err != nil {
				return nil, err
			}
			ours, hash, err := b.compareGzip(ctx, core)
			return values{
				prefix + "_cpu_s":         ours.Seconds(),
				prefix + "_cpu_vs_sha256": ours.Seconds() / hash.Seconds(),
			}, errors.Join(err, b.emptyStore())
		},
	}
}

// compareGzip uploads a core, and returns the CPU time for its download and for its hash.
func (b *bench) compareGzip(ctx context.Context, core string) (ours, hash time.Duration, err error) {
	info, err := os.Stat(core)
	if err != nil {
		return 0, 0, err
	}
	c, names, err := b.startWithDumps(ctx, core)
	defer c.stop()
	if err != nil {
		return 0, 0, err
	}
	if ours, err = b.gzipCPU(ctx, c, names[0]); err != nil {
		return 0, 0, err
	}
	hash, err = hashCPU(info.Size())
	return ours, hash, err
}

// hashCPU returns the CPU time for the SHA-256 of size bytes in memory.
func hashCPU(size int64) (time.Duration, error) {
	before, err1 := processCPU(os.Getpid())
	hash := sha256.New()
	chunk := make([]byte, 1<<20)
	for ; size > 0; size -= int64(len(chunk)) {
		hash.Write(chunk[:min(size, int64(len(chunk)))])
	}
	after, err2 := processCPU(os.Getpid())
	return after - before, errors.Join(err1, err2)
}

// gzipCPU returns the CPU time of apiserver for the download of a dump as tar.gz.
func (b *bench) gzipCPU(ctx context.Context, c *control, name string) (time.Duration, error) {
	before, err := processCPU(c.server.PID())
	if err != nil {
		return 0, err
	}
	if _, _, err := b.shell(ctx, rawDownload(name, "proxy", "tar.gz")+" >/dev/null", "KUBECONFIG="+c.Admin); err != nil {
		return 0, err
	}
	after, err := processCPU(c.server.PID())
	progress("%.2fs CPU of apiserver", (after - before).Seconds())
	return after - before, err
}

// sparseCore creates a core with size bytes of which the memory is a hole, and returns its path.
func (b *bench) sparseCore(size int64) (string, error) {
	core := filepath.Join(b.dir, fmt.Sprintf("core-sparse-1700000000-%d-11", size>>20))
	if err := os.WriteFile(core, corefiletest.Header(size), 0o600); err != nil {
		return "", err
	}
	return core, os.Truncate(core, size)
}
