// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package image

import (
	"cmp"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spdx/tools-golang/spdx"
)

const unknown = "NOASSERTION"

// sbom returns the bill of materials of an image: the modules in its programs, as recorded by the
// Go linker, and the standard library.
func sbom(name, architecture string, s Source, programs map[string]string) (*spdx.Document, error) {
	modules := map[debug.Module]bool{}
	for _, file := range programs {
		info, err := buildinfo.ReadFile(file)
		if err != nil {
			return nil, err
		}
		version, _, _ := strings.Cut(strings.TrimPrefix(info.GoVersion, "go"), " ") // experiments follow
		modules[debug.Module{Path: "stdlib", Version: version}] = true
		for _, m := range info.Deps {
			if m.Replace != nil {
				m = m.Replace
			}
			modules[debug.Module{Path: m.Path, Version: m.Version}] = true
		}
	}
	image := spdx.Package{PackageName: name, PackageVersion: s.Version, PackageLicenseDeclared: "Apache-2.0", PrimaryPackagePurpose: "CONTAINER"}
	d := &spdx.Document{
		SPDXVersion: spdx.Version, DataLicense: spdx.DataLicense, SPDXIdentifier: "DOCUMENT", DocumentName: name,
		DocumentNamespace: "https://example.io/coredump/spdx/" + strings.Join([]string{name, s.Version, s.Revision, architecture}, "-"),
		CreationInfo:      &spdx.CreationInfo{Created: s.Time.UTC().Format(time.RFC3339), Creators: []spdx.Creator{{CreatorType: "Tool", Creator: "coredump-images"}}},
	}
	contain := func(parent, relationship string, p spdx.Package) {
		p.PackageSPDXIdentifier = spdx.ElementID(fmt.Sprintf("Package-%d", len(d.Packages)))
		p.PackageDownloadLocation = unknown
		d.Packages = append(d.Packages, &p)
		d.Relationships = append(d.Relationships, &spdx.Relationship{
			RefA: spdx.DocElementID{ElementRefID: spdx.ElementID(parent)}, Relationship: relationship, RefB: spdx.DocElementID{ElementRefID: p.PackageSPDXIdentifier},
		})
	}
	contain("DOCUMENT", spdx.RelationshipDescribes, image)
	byName := func(a, b debug.Module) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Version, b.Version))
	}
	for _, m := range slices.SortedFunc(maps.Keys(modules), byName) {
		contain("Package-0", spdx.RelationshipContains, spdx.Package{
			PackageName: m.Path, PackageVersion: m.Version, PackageExternalReferences: []*spdx.PackageExternalReference{{
				Category: spdx.CategoryPackageManager, RefType: spdx.PackageManagerPURL, Locator: "pkg:golang/" + m.Path + "@" + url.QueryEscape(m.Version),
			}},
		})
	}
	return d, nil
}

// WriteSBOMs writes the SBOM of each image to PREFIX-ARCHITECTURE.spdx.json.
func WriteSBOMs(prefix string, images ...Image) error {
	for _, i := range images {
		data, err := json.MarshalIndent(i.SBOM, "", "  ")
		if err != nil {
			return err
		}
		if err := os.WriteFile(prefix+"-"+i.Architecture+".spdx.json", append(data, '\n'), 0o644); err != nil {
			return err
		}
	}
	return nil
}
