// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package text

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/lastwords"
)

func TestExitAdviceNamesTheUsualCauses(t *testing.T) {
	failed := func(message string) *v1alpha1.ContainerExit {
		return &v1alpha1.ContainerExit{Code: 255, ErrorClass: string(lastwords.ClassOf(message))}
	}
	for _, c := range []struct {
		exit *v1alpha1.ContainerExit
		kind v1alpha1.ErrorKind
		want string
	}{
		{failed("exec /start.sh: exec format error"), v1alpha1.ErrorExit, "BOM"},
		{failed("exec /start.sh: no such file or directory"), v1alpha1.ErrorExit, "CRLF"},
		{failed("FileNotFoundError: a.json"), v1alpha1.ErrorUncaught, ""},
		{&v1alpha1.ContainerExit{}, v1alpha1.ErrorExit, "Kubernetes restarts it"},
		{&v1alpha1.ContainerExit{}, v1alpha1.ErrorExit, "not as a daemon. If it is a task that ends"},
		{&v1alpha1.ContainerExit{Ending: v1alpha1.EndingLivenessProbe}, v1alpha1.ErrorExit, ""},
		{nil, v1alpha1.ErrorAbort, ""},
	} {
		record := &v1alpha1.PodCrash{}
		record.Spec.Process.Exit = c.exit
		record.Status.Summary = &v1alpha1.CrashSummary{ErrorKind: c.kind}
		if got := ExitAdvice(record); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("ExitAdvice of %+v returns %q, want %q", c.exit, got, c.want)
		}
	}
}
