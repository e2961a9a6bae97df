// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"path"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/safetext"
)

// maxFileWord limits the stem and the extension in the name of a downloaded file, in bytes.
const maxFileWord = 64

// DumpFileName returns the name of a downloaded heap dump or file, or "" for a core. The name of a
// heap dump ends with its format, because tools require that extension. A file keeps its own. The
// name is safe in a path, a header and a shell, although the pod has chosen the original one.
func DumpFileName(c v1alpha1.Capture) string {
	stem := strings.Trim(c.File, `"`)
	if c.Volume == "" { // it is a path in the dump directory
		stem = stem[strings.LastIndexByte(stem, '/')+1:]
	}
	switch c.Format.Kind() {
	case v1alpha1.KindHeapDump:
		extension := "." + string(c.Format)
		for _, suffix := range []string{".gz", ".zst", extension} { // the node has decompressed the file
			stem = strings.TrimSuffix(stem, suffix)
		}
		return safeFileName(stem, "heap", extension)
	case v1alpha1.KindFile:
		extension := path.Ext(stem)
		return safeFileName(strings.TrimSuffix(stem, extension), "file", extension)
	}
	return ""
}

// safeFileName joins a stem and an extension. fallback replaces a stem of which nothing remains.
func safeFileName(stem, fallback, extension string) string {
	return safetext.FileName(stem, maxFileWord, fallback) + safetext.Name(extension, maxFileWord)
}
