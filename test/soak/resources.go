// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"example.io/coredump/test/cluster"
)

const (
	// memorySlack is the memory in MiB that a server may gain, because the heap of Go varies.
	memorySlack = 32
	// apiserver caches records, seek tables and groups. With the flag in startServer, these caches
	// are limited to 64 MiB, which Go doubles. cachePerCrash is in KiB, and maxCaches in MiB.
	cachePerCrash, maxCaches = 8, 128
	// uploadBuffers is the memory in MiB of four large uploads; see nodehandler --help. Go returns
	// it only after some idle minutes, so only runs of at least longRun wait for that.
	uploadBuffers = 160
	longRun       = 10 * time.Minute
	// descriptorSlack is the number of connections that a server may open later.
	descriptorSlack = 4
	// temporaryAge is the time after which the node handler must have removed the temporary file of
	// a killed program. It waits for a minute; see spool.Recover.
	temporaryAge = 90 * time.Second
)

// usage contains the resources of a process.
type usage struct {
	// mib is its resident memory without files.
	mib int
	// descriptors contains what they refer to.
	descriptors []string
}

func (u usage) String() string {
	return fmt.Sprintf("%d MiB, %d descriptors", u.mib, len(u.descriptors))
}

// usageOf reads the usage of a process; see proc_pid_status(5).
func usageOf(p *cluster.Process) (u usage, err error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID()))
	if err != nil {
		return u, fmt.Errorf("%s has ended, want it to run: %w\n%s", p.Name, err, p.Tail())
	}
	_, anonymous, _ := strings.Cut(string(status), "RssAnon:")
	var kib int
	if _, err := fmt.Sscan(anonymous, &kib); err != nil {
		return u, fmt.Errorf("read the memory of %s: %w", p.Name, err)
	}
	u.mib = kib >> 10
	links, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.PID()))
	for _, link := range links {
		if target, err := os.Readlink(link); err == nil { // otherwise it was just closed
			u.descriptors = append(u.descriptors, target)
		}
	}
	return u, err
}

// cachesAfter returns the memory in MiB that the caches of apiserver may have after some crashes.
func cachesAfter(crashes uint64) int { return int(min(crashes*cachePerCrash>>10, maxCaches)) }

// checkBack returns an error if a process uses more than at the start, except for extra MiB.
func (start usage) checkBack(p *cluster.Process, extra int) error {
	now, err := usageOf(p)
	if err != nil {
		return err
	}
	if len(now.descriptors) > len(start.descriptors)+descriptorSlack {
		err = fmt.Errorf("%s has %d descriptors, want at most %d more than the %d at the start: %v",
			p.Name, len(now.descriptors), descriptorSlack, len(start.descriptors), now.descriptors)
	}
	if now.mib > start.mib+memorySlack+extra {
		err = errors.Join(err, fmt.Errorf("%s has %d MiB, want at most %d more than the %d at the start",
			p.Name, now.mib, memorySlack+extra, start.mib))
	}
	return err
}

// checkSpool returns an error if a spool contains more than its directories, locks and state files.
func checkSpool(spool string) error {
	var errs []error
	for _, pattern := range []string{".*", "*/*"} {
		paths, _ := fs.Glob(os.DirFS(spool), pattern)
		for _, path := range paths {
			info, err := os.Lstat(filepath.Join(spool, path))
			if err != nil || filepath.Dir(path) == "slots" {
				continue
			}
			if age := time.Since(info.ModTime()); !strings.HasPrefix(info.Name(), ".") || age > temporaryAge {
				errs = append(errs, fmt.Errorf("the spool contains %s since %s, want it to be empty", path, age.Round(time.Second)))
			}
		}
	}
	return errors.Join(errs...)
}
