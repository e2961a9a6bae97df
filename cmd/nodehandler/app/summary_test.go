// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"debug/elf"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestCoreInTheDumpDirectoryGetsItsSummaryAndGroup(t *testing.T) {
	core := corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Code: 1, Address: 8, PID: 7, Comm: "server",
		Threads:  []corefiletest.Thread{{TID: 7, PC: 0x401f2c}},
		Mappings: []corefiletest.Mapping{{Start: 0x400000, Size: 0x2000, Path: "/app/server", Exec: true}},
	})
	for name, hasSpool := range map[string]bool{"with a spool": true, "the spool cannot be opened": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, url := t.TempDir(), "file://"+t.TempDir()
			file := filepath.Join(dir, "shop/cart/app/core.7")
			must(t, errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, core, 0o600)))
			if !hasSpool {
				must(t, os.WriteFile(filepath.Join(dir, dumpdir.SpoolDir), nil, 0o600))
			}
			h := startProcess(t, nil, "--store="+url, dir)
			h.eventually(t, "the core is uploaded", func() bool { _, err := os.Stat(file); return err != nil })
			must(t, h.terminate(t))

			const want = "null pointer, field at offset 8 in /app/server+0x1f2c"
			stored := storagetest.Dumps(t, openStore(t, url))
			if len(stored) != 1 {
				t.Fatalf("%d dumps are stored, want one", len(stored))
			}
			if s := stored[0].Status.Summary; s == nil || s.Text != want || s.Signature == "" || s.Group == nil {
				t.Errorf("the summary is %+v, want %q with a signature and a group", s, want)
			}
		})
	}
}
