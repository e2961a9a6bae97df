// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
)

const (
	probeReason = `^statefulset/cache: a probe, hook or exec keeps crashing \(client\): SIGSEGV in parse`
	probeNote   = `^A probe, hook or exec has crashed \(client\)\.$`
	probeDetail = `^  A probe, hook or exec keeps crashing \(client\): SIGSEGV in parse`
	noProbe     = "!probe, hook or exec"
)

// crashes adds a record in the running container of a pod for each letter, the newest first. With
// p, a probe has started the program client. With w, a worker runs the same program, and with s,
// the program server. It returns the newest record.
func (s *scene) crashes(p *corev1.Pod, letters string) *v1alpha1.PodCrash {
	first := len(s.Crashes)
	for i, letter := range letters {
		c := s.Crash(p.Name, time.Duration(i+1)*time.Second, clustertest.Limited)
		c.Spec.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: "cache"}
		c.Spec.ContainerID = p.Status.ContainerStatuses[0].ContainerID
		c.Spec.Process.Entered = letter == 'p'
		c.Spec.Process.Executable = "/usr/bin/client"
		if letter == 's' {
			c.Spec.Process.Executable = "/usr/bin/server"
			c.Status.Summary.Text = "SIGSEGV in serve"
			c.Status.Summary.Frames[0].Function = "serve"
		}
	}
	return &s.Crashes[first]
}

func TestOverviewNamesAProbeThatKeepsCrashing(t *testing.T) {
	const workers = "^statefulset/cache: its workers keep crashing: SIGSEGV in "
	for letters, want := range map[string][]string{
		"ppp":    {probeReason, "!workers"},
		"pp":     {`\A0 of 1`, noProbe},
		"www":    {workers + "parse", noProbe},
		"wppp":   {probeReason, "!workers"},
		"pwww":   {workers + "parse", noProbe},
		"ppww":   {"^statefulset/cache: its processes keep crashing: SIGSEGV in parse", noProbe},
		"pppss":  {probeReason, "!workers"},
		"pppsss": {workers + "serve", probeDetail},
		"sssppp": {workers + "serve", probeDetail},
	} {
		t.Run(letters, func(t *testing.T) {
			s := newScene(t)
			s.crashes(s.ready("cache"), letters)
			expectOutput(s.Cluster, "info", want...)
		})
	}
}

func TestOverviewNamesTheCrashingProbeOfAPodThatIsNotReady(t *testing.T) {
	for letters, want := range map[string]string{"ppp": probeDetail, "www": noProbe} {
		s := newScene(t)
		s.crashes(runFor(s.ready("cache"), time.Hour, false), letters)
		expectOutput(s.Cluster, "info", "^statefulset/cache: .*not ready", want)
	}
}

func TestOverviewNamesTheProbeIfTheStatusLacksTheLastEnd(t *testing.T) {
	s := newScene(t)
	p := runFor(s.ready("cache"), 10*time.Second, false)
	p.Status.ContainerStatuses[0].RestartCount = 6
	s.crashes(p, "ppp")
	expectOutput(s.Cluster, "info", `^statefulset/cache: a probe, hook or exec has crashed \(client\): SIGSEGV`)
}

func TestInfoNamesTheExecutableOfAProbe(t *testing.T) {
	for letters, want := range map[string]struct{ newest, group string }{
		"ppp":  {probeNote, probeNote},
		"www":  {noProbe, noProbe},
		"pww":  {probeNote, noProbe},
		"wpp":  {noProbe, noProbe},
		"sppp": {noProbe, noProbe},
	} {
		t.Run(letters, func(t *testing.T) {
			s := newScene(t)
			c := s.crashes(s.ready("cache"), letters)
			for _, name := range []string{"cache-0", "sts/cache", c.Name, "--all " + c.Name} {
				expectOutput(s.Cluster, "info "+name, want.newest)
			}
			expectOutput(s.Cluster, "info group/"+cluster.RecordOfCrash(c).Status.Group, want.group)
		})
	}
}

func TestNoteAboutAProbeClaimsOnlyWhatItsRecordHas(t *testing.T) {
	for name, test := range map[string]struct {
		edit func(*v1alpha1.Process)
		want []string
	}{
		"manual":     {func(p *v1alpha1.Process) { p.Manual = true }, []string{noProbe, "a user has started"}},
		"echo":       {func(p *v1alpha1.Process) { p.Echo = true }, []string{noProbe, "not a crash"}},
		"no program": {func(p *v1alpha1.Process) { p.Executable, p.Comm = "", "" }, []string{`exec has crashed\.$`}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			c := s.crashes(s.ready("cache"), "p")
			test.edit(&c.Spec.Process)
			expectOutput(s.Cluster, "info "+c.Name, test.want...)
		})
	}
}

func TestExecutableOfAProbeIsEscaped(t *testing.T) {
	for _, ready := range []bool{true, false} {
		s := newScene(t)
		s.crashes(runFor(s.ready("cache"), time.Hour, ready), "ppp")
		for i := range s.Crashes {
			s.Crashes[i].Spec.Process.Executable = "cli\x1b[2J\nent"
		}
		for _, command := range []string{"info", "info cache-0"} {
			expectOutput(s.Cluster, command, `probe, hook or exec .*\(cli.*ent\)`, "!\x1b")
		}
	}
}
