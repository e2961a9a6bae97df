// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const (
	// slowDiskSpeed is in bytes per second, for reads and for writes. It is the default of a volume
	// gp3 of Amazon EBS.
	slowDiskSpeed = 125 << 20
	// throttles is the prefix of the files that limit a device for all processes. Only cgroup v1
	// has them. A limit for another cgroup would miss corepipe, and the threads of the kernel.
	throttles = cgroupRoot + "/blkio/blkio.throttle."
)

// withSlowDisk calls f while dir is an ext4 file system on a loop device with slowDiskSpeed. It
// returns errSkipped without cgroup v1.
func (b *bench) withSlowDisk(ctx context.Context, dir string, f func() error) (err error) {
	if _, err := os.Stat(throttles + "write_bps_device"); err != nil {
		return fmt.Errorf("%w: a slow disk needs the controller blkio of cgroup v1", errSkipped)
	}
	image := filepath.Join(b.dir, "disk")
	defer os.Remove(image)
	// With direct I/O, the image is not cached a second time.
	out, _, err := b.shell(ctx, `truncate --size=16G "$IMAGE"; mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 "$IMAGE"; `+
		`losetup --find --show --direct-io=on "$IMAGE"`, "IMAGE="+image)
	if err != nil {
		return err
	}
	device := strings.TrimSpace(out)
	run := func(command string) error {
		_, _, err := b.shell(context.WithoutCancel(ctx), command, "DEVICE="+device, "DIR="+dir)
		return err
	}
	defer func() { err = errors.Join(err, throttle(device, 0), run(`losetup --detach "$DEVICE"`)) }()
	if err := run(`mkdir -p "$DIR"; mount "$DEVICE" "$DIR"`); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, run(`umount --lazy "$DIR"`)) }()
	if err := throttle(device, slowDiskSpeed); err != nil {
		return err
	}
	return f()
}

// throttle limits a device to a number of bytes per second. 0 removes the limit.
func throttle(device string, speed int) error {
	number, err := os.ReadFile(filepath.Join("/sys/block", filepath.Base(device), "dev"))
	if err != nil {
		return err
	}
	rule := fmt.Appendf(nil, "%s %d", strings.TrimSpace(string(number)), speed)
	return errors.Join(os.WriteFile(throttles+"read_bps_device", rule, 0), os.WriteFile(throttles+"write_bps_device", rule, 0))
}
