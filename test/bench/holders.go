// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/stacktrace"
)

// The holders of testdata/Shop.java. The queue is a linked list, which is the harder case. VisualVM
// needs minutes even for a small one.
const cacheHolder, queueHolder = "Shop.CACHE", "Shop.MAILER.workQueue"

// holders compares the search in a heap dump of Java with the retained sizes of VisualVM. Both read
// a file of about 320 MiB that is not in the page cache.
var holders = benchmark{
	results: []result{
		{name: "holders_time_vs_visualvm", Unit: "ratio", Peer: "VisualVM", most: 0.1},
		{name: "holders_memory_vs_visualvm", Unit: "ratio", Peer: "VisualVM", most: 0.1},
		{name: "holders_share_error", Unit: "points", Peer: "VisualVM", most: 5},
		{name: "holders_ms", Unit: "ms"},
		{name: "holders_rss_mib", Unit: "MiB", most: 96},
	},
	measure: func(ctx context.Context, b *bench) (values, error) {
		own, share, dump, err := b.searchNewDump(ctx, b.dir, "256m", cacheHolder)
		defer os.RemoveAll(filepath.Dir(dump))
		if err != nil {
			return nil, err
		}
		reader := filepath.Join(b.repo, "_output/visualvm/usr/share/visualvm/visualvm/modules/*")
		peer, err := runMeasured(exec.CommandContext(ctx, "java", "-cp", reader, filepath.Join(b.repo, "test/bench/testdata/Retained.java"), dump))
		if err != nil {
			return nil, err
		}
		var exact float64
		_, err = fmt.Sscan(string(peer.out), &exact)
		progress("VisualVM: %v, %.0f MiB, %.1f%%; corestack: %.1f%%", peer.took, peer.peakMiB, exact, share)
		return values{
			"holders_time_vs_visualvm":   own.took.Seconds() / peer.took.Seconds(),
			"holders_memory_vs_visualvm": own.peakMiB / peer.peakMiB,
			"holders_share_error":        math.Abs(share - exact),
			"holders_ms":                 float64(own.took.Milliseconds()),
			"holders_rss_mib":            own.peakMiB,
		}, err
	},
}

// largeHolders searches a dump of 4 GiB, and one of 1 GiB on a slow disk. Both must end within the
// time of the search.
var largeHolders = benchmark{
	onRequest: "holders_large",
	results: []result{
		{name: "holders_large_s", Unit: "s", most: 170},
		{name: "holders_large_cpu_vs_zstd", Unit: "ratio", Peer: "zstd -1 of the dump", most: 2},
		{name: "holders_large_rss_mib", Unit: "MiB", most: 96},
		{name: "holders_large_slow_disk_s", Unit: "s", most: 170},
	},
	measure: func(ctx context.Context, b *bench) (values, error) {
		own, _, dump, err := b.searchNewDump(ctx, b.dir, "3200m", queueHolder)
		zstd, zstdErr := runMeasured(exec.CommandContext(ctx, "zstd", "-1", "--quiet", dump))
		if err := errors.Join(err, zstdErr, os.RemoveAll(filepath.Dir(dump))); err != nil {
			return nil, err
		}
		v := values{
			"holders_large_s": own.took.Seconds(), "holders_large_rss_mib": own.peakMiB,
			"holders_large_cpu_vs_zstd": own.cpu.Seconds() / zstd.cpu.Seconds(),
		}
		slow := filepath.Join(b.dir, "slow")
		return v, b.withSlowDisk(ctx, slow, func() error {
			own, _, _, err := b.searchNewDump(ctx, slow, "800m", queueHolder)
			v["holders_large_slow_disk_s"] = own.took.Seconds()
			return err
		})
	},
}

// searchNewDump lets a JVM with the given heap limit write a dump into a new directory below
// parent, and searches it with a cold cache. share is the percentage of its holder.
func (b *bench) searchNewDump(ctx context.Context, parent, limit, holder string) (m measured, share float64, dump string, err error) {
	dump = filepath.Join(parent, "holders", "shop.hprof")
	const write = `mkdir -p "${DUMP%/*}"; java -Xmx$LIMIT -XX:+HeapDumpOnOutOfMemoryError -XX:+ExitOnOutOfMemoryError ` +
		`-XX:HeapDumpPath="$DUMP" "$SOURCE" $HOLDER || sync "$DUMP"`
	source := filepath.Join(b.repo, "test/bench/testdata/Shop.java")
	if _, _, err := b.shell(ctx, write, "DUMP="+dump, "LIMIT="+limit, "SOURCE="+source, "HOLDER="+holder); err != nil {
		return m, 0, dump, err
	}
	file, err := os.Open(dump)
	if err != nil {
		return m, 0, dump, err
	}
	defer file.Close()
	st, err := file.Stat()
	if err := errors.Join(err, unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED)); err != nil {
		return m, 0, dump, err
	}
	cmd := exec.CommandContext(ctx, filepath.Join(b.bin, "corestack"), "--hprof")
	cmd.ExtraFiles = []*os.File{file}
	if m, err = runMeasured(cmd); err != nil {
		return m, 0, dump, err
	}
	progress("%d MiB in %v, with %v of CPU and %.0f MiB: %s", st.Size()>>20, m.took, m.cpu, m.peakMiB, m.out)
	var found stacktrace.JavaDump
	if json.Unmarshal(m.out, &found) != nil || len(found.Variables) == 0 || found.Variables[0].Name != holder {
		return m, 0, dump, fmt.Errorf("the search does not name %s: %s", holder, m.out)
	}
	return m, 100 * float64(found.Variables[0].Bytes) / float64(found.ObjectBytes), dump, nil
}

// measured is the output of a program, and what it has cost.
type measured struct {
	out       []byte
	took, cpu time.Duration
	peakMiB   float64
}

// runMeasured runs a program. It polls its memory, because the peak in getrusage(2) includes that
// of the parent.
func runMeasured(cmd *exec.Cmd) (m measured, err error) {
	var out bytes.Buffer
	cmd.Stdout = &out
	cmd.Stderr = os.Stderr
	start := time.Now()
	if err := cmd.Start(); err != nil {
		return m, err
	}
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			if err != nil {
				return m, fmt.Errorf("run %s: %w", cmd.Path, err)
			}
			return measured{out.Bytes(), time.Since(start), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), m.peakMiB}, nil
		case <-time.After(10 * time.Millisecond):
			peak, _ := peakMiB(cmd.Process.Pid) // 0 after the end
			m.peakMiB = max(m.peakMiB, peak)
		}
	}
}
