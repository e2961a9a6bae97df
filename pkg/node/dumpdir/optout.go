// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"context"
	"fmt"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/upload"
)

// optOuts reads the settings of pods and namespaces. It is implemented by admission.Admitter.
type optOuts interface {
	// OptedOut reports whether the files of a pod must not be stored.
	OptedOut(admission.Pod) bool
	// Unreported returns the invalid settings that were not reported recently.
	Unreported(admission.Pod) []admission.InvalidSetting
}

// identify completes the record of a file for an upload attempt. If the pod or the namespace in
// its path has opted out, it removes the file and returns upload.ErrGone. The scans do not check
// that, because they must not wait for kube-apiserver.
func (s *Source) identify(ctx context.Context, f *File, d *v1alpha1.CoreDump) error {
	c, err := s.opts.Pods.Identify(ctx, d)
	if err != nil || s.opts.OptOuts == nil || !s.opts.OptOuts.OptedOut(c.ClaimedPod()) {
		return err
	}
	if err := f.Remove(); err != nil {
		return fmt.Errorf("remove the file after an opt-out: %w", err)
	}
	// The other settings do not apply to files.
	invalid := slices.DeleteFunc(s.opts.OptOuts.Unreported(c.ClaimedPod()), func(i admission.InvalidSetting) bool {
		return i.Key != admission.KeyCapture
	})
	s.opts.Losses.FileOptedOut(ctx, c, printable(f.path), invalid)
	return upload.ErrGone
}
