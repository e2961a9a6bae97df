// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

import (
	"path/filepath"
	"testing"
	"time"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/released"
)

func TestHistoriesOfReleaseAreLoaded(t *testing.T) {
	for release, names := range map[string][]string{
		"18891cf0": {
			"dcf4cc34-307d-490a-b7d3-c3bb1c6ccbcd.json", // four runs, with two refused dumps
			"855ea7ad-89c4-45e1-8f82-22b41554e569.json",
			"dfdc7976-4930-4f08-bc43-e3f5f7c6f7e6.json",
			"46fd1cd8-38c1-4d0e-895e-18bb9d2a8f01-files.json",
			"dd8503d1-25c6-49dd-ae81-64e760a74923-files.json",
		},
		"a16488f1": {
			"277a957d-8e5b-4c19-8226-312451ed24db-files.json", // a running container, with a refused file
			"936fcc8c-71c5-48d3-9a12-31f8fe9d3958-files.json",
			"482c8306-006d-429f-88a0-fcd8fb81030c.json",
			"c0c8e897-c22a-4e27-9d78-365f2422d80b.json",
		},
		"acaf7be7": {
			"b8bc48ab-ed0a-45be-b8fc-a7cd56d46ad1-files.json", // a file of a failed run within the second quota
			"cdffc065-9cfa-4341-b3d2-3ceb05a514e1-files.json", // also a refused file that waits for the end of its run
		},
	} {
		t.Run(release, func(t *testing.T) {
			s, err := spool.Open(filepath.Join(released.ExtractFile(t, release, "crashes.tar.gz"), "node", ".spool"))
			must(t, err)
			defer s.Close()
			for _, name := range names {
				file := filepath.Join(s.Path(), "volumes", name)
				released.CheckLoaded(t, file, loadHistory(s.State(spool.Volumes).File(name), time.Time{}))
			}
		})
	}
}
