// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func TestLongQuoteLosesItsMiddleOnce(t *testing.T) {
	// In a pattern, [^.] ensures that the quote has only one cut.
	const want = `: cannot pull [^.\n]+\.\.\.[^.\n]+: 403 Forbidden$`
	for name, middle := range map[string]string{
		"plain":    strings.Repeat("x", 500),
		"escapes":  strings.Repeat("\"é\a", 300),
		"too long": strings.Repeat("x", 5000),
	} {
		message := "cannot pull " + middle + ": 403 Forbidden"
		for source, add := range map[string]func(*scene, *corev1.Pod){
			"status":         func(_ *scene, p *corev1.Pod) { cannotStart(runFor(p, time.Hour, false), message) },
			"Event":          func(s *scene, p *corev1.Pod) { s.warn(runFor(p, time.Hour, false), time.Minute, message) },
			"error":          func(s *scene, p *corev1.Pod) { s.crash(p, message) },
			"end of the log": func(s *scene, p *corev1.Pod) { lastEnd(s.crash(p, message)).ExitCode = 137 },
		} {
			t.Run(name+" "+source, func(t *testing.T) {
				s := newScene(t)
				add(s, s.ready("pay"))
				expectOutput(s.Cluster, "info", want, "!.{500}", "!\a")
			})
		}
	}
}

func TestShortenedLineOfJSONIsNotCutAgain(t *testing.T) {
	s := newScene(t)
	s.crash(s.ready("pay"), `{"level":"fatal","msg":"`+strings.Repeat("x", 500)+`\nthe cause"}`)
	expectOutput(s.Cluster, "info", `^  log: x+\.\.\.x+[^.\n]+the cause$`)
}

func lastEnd(p *corev1.Pod) *corev1.ContainerStateTerminated {
	return p.Status.ContainerStatuses[0].LastTerminationState.Terminated
}
