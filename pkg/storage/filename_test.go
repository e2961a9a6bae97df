// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestDumpFileNameIsSafeAndKeepsItsExtension(t *testing.T) {
	for _, c := range []struct {
		format     v1alpha1.DumpFormat
		file, want string
	}{
		{"", "core.1", ""},
		{v1alpha1.FormatHPROF, "java_pid1.hprof.gz", "java_pid1.hprof"},
		{v1alpha1.FormatHPROF, "shop/cart/app/heap.bin", "heap.bin.hprof"},
		{v1alpha1.FormatFile, "hs_err_pid1.log", "hs_err_pid1.log"},
		{v1alpha1.FormatFile, "recording.jfr.gz", "recording.jfr.gz"},
		{v1alpha1.FormatFile, "comm_lib_trace_rank_0", "comm_lib_trace_rank_0"},
		{v1alpha1.FormatFile, ".bashrc", "file.bashrc"},
		{v1alpha1.FormatFile, "-rf $(x).l;g", "rf___x_.l_g"},
		{v1alpha1.FormatFile, strings.Repeat("a", 200) + ".phd", strings.Repeat("a", 64) + ".phd"},
	} {
		if got := DumpFileName(v1alpha1.Capture{Format: c.format, File: c.file}); got != c.want {
			t.Errorf("DumpFileName of %q with the format %q is %q, want %q", c.file, c.format, got, c.want)
		}
	}
}
