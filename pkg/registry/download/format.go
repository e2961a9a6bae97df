// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"cmp"
	"slices"
	"strings"

	"github.com/munnerz/goautoneg"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

// Format is a format of the response.
type Format struct {
	// Name is the value of the parameter format and the extension of the file name.
	Name string
	// MediaType is the Content-Type of the response. The server does not use Content-Encoding,
	// because proxies and clients would decompress the response.
	MediaType string
	// Codec is the compression of the response.
	Codec storage.Codec
	// Core is true for a single core without an archive.
	Core bool
}

// archives contains the formats for any number of dumps. The first is the default.
var archives = []Format{
	{Name: "tar.gz", MediaType: "application/gzip", Codec: storage.CodecGzip},
	{Name: "tar.zst", MediaType: "application/zstd", Codec: storage.CodecZstd},
	{Name: "tar", MediaType: "application/x-tar", Codec: storage.CodecNone},
}

// formats contains all formats, including those for a single dump.
var formats = append(slices.Clone(archives),
	Format{Name: "core", MediaType: "application/octet-stream", Codec: storage.CodecNone, Core: true},
	Format{Name: "core.zst", MediaType: "application/zstd", Codec: storage.CodecZstd, Core: true},
	contextFormat,
)

// contextFormat is the format of a crash context without the core, as it is stored.
var contextFormat = Format{Name: "context.tar.zst", MediaType: "application/zstd", Codec: storage.CodecZstd}

// moduleFormat is the format of an executable or a library. Its name is not a value of the
// parameter format.
var moduleFormat = Format{Name: "module", MediaType: "application/octet-stream"}

// storedModuleFormat is moduleFormat with the compression of the store.
var storedModuleFormat = Format{Name: moduleFormat.Name, MediaType: v1alpha1.StoredModuleType, Codec: storage.CodecZstd}

// formatNamed returns the format with the name.
func formatNamed(name string) (Format, bool) {
	i := slices.IndexFunc(formats, func(f Format) bool { return f.Name == name })
	if i < 0 {
		return Format{}, false
	}
	return formats[i], true
}

// formatAccepted returns the offered format with the highest quality in the header Accept. If the
// header contains none of the media types, like "application/json, */*" of kubectl, it returns the
// first format.
func formatAccepted(accept string, offered ...Format) Format {
	clauses := goautoneg.ParseAccept(accept)
	slices.SortStableFunc(clauses, func(a, b goautoneg.Accept) int { return cmp.Compare(b.Q, a.Q) })
	for _, c := range clauses {
		for _, f := range offered {
			if c.Q > 0 && strings.EqualFold(c.Type+"/"+c.SubType, f.MediaType) {
				return f
			}
		}
	}
	return offered[0]
}

func joinNames(formats []Format) string {
	var names []string
	for _, f := range formats {
		names = append(names, f.Name)
	}
	return strings.Join(names, ", ")
}
