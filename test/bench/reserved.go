// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"time"
)

// usedMiB and reservedGiB are the memory of a process that uses little of what it has mapped.
const usedMiB, reservedGiB = 64, 100

// reserved measures the time that reserved memory adds to each step of a dump. Before Linux 7.3,
// it can add about 8 s if it is at the lowest addresses of the process.
var reserved = benchmark{
	runs: 3,
	results: []result{
		{name: "reserved_added_hold_s", Unit: "s", most: 10},
		{name: "reserved_added_upload_s", Unit: "s", most: 10},
		{name: "reserved_added_download_s", Unit: "s", most: 10},
	},
	onNode: func(ctx context.Context, n *node) (values, error) {
		v := values{}
		for i, sign := range []float64{-1, 1} {
			n.env = []string{fmt.Sprintf("RESERVED_GIB=%d", i*reservedGiB)}
			d, err := n.crash(ctx, usedMiB, random, nil)
			if err != nil {
				return nil, err
			}
			released := time.Now()
			if err := n.awaitUploads(ctx, 1); err != nil {
				return nil, err
			}
			upload := time.Since(released)
			progress("uploaded after %.2fs", upload.Seconds())
			_, download, err := n.bench.shell(ctx, "kubectl coredump download -n "+namespace+" "+pod, "KUBECONFIG="+n.Admin)
			if err != nil {
				return nil, err
			}
			v["reserved_added_hold_s"] += sign * d.held.Seconds()
			v["reserved_added_upload_s"] += sign * upload.Seconds()
			v["reserved_added_download_s"] += sign * download.Seconds()
		}
		return v, nil
	},
}
