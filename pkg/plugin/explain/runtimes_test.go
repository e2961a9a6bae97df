// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/crashlog"
	"example.io/coredump/test/required"
)

func TestManualHasTheSettingsOfEachRuntime(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/languages.md")
	required.NoError(t, err)
	for _, r := range runtimes {
		wanted := []string{"## Crash reports", r.coreSetting, r.report}
		if r.dumpSetting != "" {
			wanted = append(wanted, r.dumpSetting+" "+r.pathSetting+"="+usualDirectory+r.file)
		}
		for _, text := range wanted {
			if !strings.Contains(string(manual), text) {
				t.Errorf("languages.md lacks %q, want all that the advice names", text)
			}
		}
	}
}

func TestFullHeapOfASimilarKillIsAdviceButNotTheCause(t *testing.T) {
	c := &v1alpha1.PodCrash{}
	c.Spec.Process.Exit = &v1alpha1.ContainerExit{Code: 143, Ending: v1alpha1.EndingLivenessProbe}
	crash.SetExit(c, nil)
	e := OfCrash(c)
	e.setLog(crashlog.Log{Text: []byte("2026-01-02T03:04:05Z stderr java.lang.OutOfMemoryError: Java heap space\n"), Similar: true}, "", "")
	e.adviseDump(Pod{Get: func() *corev1.Pod { return nil }, Events: func() []corev1.Event { return nil }})
	if e.fullHeap() != nil || e.Log.FullHeap.Label != "full heap" || len(e.Advice) != 3 || !strings.Contains(e.Advice[1], java.dumpSetting) {
		t.Errorf("the line is %q, and the advice %q; want no time and no cause, a snapshot, and then a heap dump", e.Log.FullHeap, e.Advice)
	}
}

func FuzzHeapAdviceHasAtMostThreeLines(f *testing.F) {
	f.Add("Dumping heap to /tmp/a.hprof", "-XX:HeapDumpPath=/tmp\n", "/tmp")
	f.Add("Dumping heap to /tmp/a b/c ...\nHeap dump file created", "", "/tmp")
	f.Add("1 ms: Mark-Compact 5.6 (7.1) -> 4.3 (8.2) MB", "--max-old-space-size=99999999999", "")
	f.Fuzz(func(t *testing.T, log, argument, mount string) {
		pod := &corev1.Pod{Spec: corev1.PodSpec{
			Containers: []corev1.Container{{Name: "app", Args: []string{argument}, VolumeMounts: []corev1.VolumeMount{{Name: "v", MountPath: mount}}}},
			Volumes:    []corev1.Volume{{Name: "v", EmptyDir: &corev1.EmptyDirVolumeSource{}}},
		}}
		for _, r := range []*Runtime{java, node, dotNet} {
			advice := (&Explanation{crash: &v1alpha1.PodCrash{}}).heapAdvice(r, newSetup(pod, "app", []byte(log)), "")
			if text := strings.Join(advice, ""); len(advice) == 0 || len(advice) > 3 || len(text) > 2000 || strings.Contains(text, "\n") {
				t.Errorf("the advice is %q, want one to three short lines", advice)
			}
		}
	})
}
