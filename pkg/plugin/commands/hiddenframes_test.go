// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

var inLibc = v1alpha1.CrashFrame{Module: "/lib/libc.so.6", Address: "0x7f00", Offset: "0x100", BuildID: "aaaa"}

func TestFaultInLibcNamesTheHiddenLibrary(t *testing.T) {
	vendor := v1alpha1.CrashFrame{Module: "/opt/libgeo.so.3", Address: "0x7e00", Offset: "0x200"}
	handle := v1alpha1.CrashFrame{Function: "handle", File: "/src/a.c", Line: 4, Module: "/app/server"}
	for want, stack := range map[string][]v1alpha1.CrashFrame{
		"?? from /lib/libc.so.6+0x100, called from ?? from /opt/libgeo.so.3+0x200\n": {inLibc, inLibc, vendor, handle},
		"?? from /lib/libc.so.6+0x100\n":                                             {inLibc, handle},
		"?? from /opt/libgeo.so.3+0x200\n":                                           {vendor, vendor, handle},
	} {
		c := clustertest.New(t, Command)
		c.Crash("geocoder", time.Hour, clustertest.Limited).Status.Summary.Frames = stack
		c.Expect(0, []string{"SIGSEGV in " + want, "#0  handle"}, "info", "geocoder")
	}
}

func TestAbortInACoreFileGetsNoAdviceForSymbols(t *testing.T) {
	for signal, want := range map[string]bool{"SIGABRT": false, "SIGSEGV": true} {
		c := clustertest.New(t, Command)
		d := c.Dump("render", time.Hour, nil)
		d.Spec.Capture.Mode = v1alpha1.CaptureFile
		d.Spec.Process.SignalName = signal
		d.Status.Summary = &v1alpha1.CrashSummary{Text: signal, Frames: []v1alpha1.CrashFrame{inLibc}}
		c.Expect(0, []string{"debug with --sysroot"}, "info", "render")
		if strings.Contains(c.Out.String(), "--symbol-path") != want {
			t.Errorf("for %s, info prints\n%swant the advice --symbol-path: %t", signal, &c.Out, want)
		}
	}
}
