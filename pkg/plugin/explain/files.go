// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/bytesize"
)

// ofFile explains a collected file itself.
func ofFile(d *v1alpha1.PodCrash) Explanation {
	state := cmp.Or(missingCore(d.Status.Core), bytesize.Format(d.Status.Core.Size))
	e := Explanation{Subject: d.Workload(), Title: Title(d), Notes: []string{"file: " + state}}
	e.Heading, e.Location = crashHeading(d)
	return e
}
