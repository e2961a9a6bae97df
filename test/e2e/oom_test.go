// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"encoding/json"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// growth is a program with a memory limit in MiB, and a pattern for its explanation. A busy machine
// distorts the shape of a curve, so package oomshapes checks that part with recorded samples.
type growth struct {
	image   string
	command string
	limit   int64
	want    string
}

const growPython = "/usr/bin/python3 -S /grow.py "

// growths returns the programs by the names of their pods. The virtual machine is too slow for the
// runtimes.
func (f *fixture) growths(t *testing.T) map[string]growth {
	t.Helper()
	const (
		sampled   = `out of memory: .*The container used \d+ of 160 MiB`
		nearLimit = `out of memory: .*The container used 1\d\d of 160 MiB`
		// A sample below 1 MiB is omitted.
		fromNothing = `out of memory\n.*suggests a spike`
		// After a spike, the title has a sample only if that shows the rise.
		afterSpike = sampled + `|out of memory\n.*The container used \d+ of 160 MiB.*suggests a spike`
		remember   = `out of memory: \d+ of 160 MiB in main.remember`
	)
	all := map[string]growth{
		"c-leak":  {crashImage, "/grow leak", 160, nearLimit},
		"c-spike": {crashImage, "/grow spike", 160, sampled + "|" + fromNothing},
		"tmpfs":   {crashImage, "/grow tmpfs", 160, `out of memory: 1\d\d of 160 MiB in tmpfs or shared memory`},
	}
	if f.machine == cluster.Guest {
		// With memory.oom.group, the kernel also kills the parent, which uses no memory. This
		// program runs alone, so its curve has the right shape.
		all["c-worker"] = growth{crashImage, "/grow worker", 160,
			`out of memory: 1\d\d of 160 MiB after steady growth.*grew steadily [^\n]*: a leak, or the limit is too low`}
		return all
	}
	add := func(name, command string, limit int64, want string) {
		all[name] = growth{languagesImage, command, limit, want}
	}
	add("go-leak", "/gogrow leak", 160, remember)
	add("go-after-index", "/gogrow after-index", 160, remember)
	add("go-no-profile", "/gogrow no-profile", 160, nearLimit+`.*import _ "net/http/pprof"`)
	add("go-spike", "/gogrow spike", 160, sampled+"|"+fromNothing)
	add("node-leak", "node /grow.js leak", 160, nearLimit)
	add("node-spike", "node /grow.js spike", 160, afterSpike)
	add("python-leak", growPython+"leak", 160, `out of memory: 1\d\d of 1\d\d MiB in __main__.kept \(list of 1\d\d x bytes\)`)
	add("python-spike", growPython+"spike", 160, afterSpike)
	add("python-index", growPython+"index 50", 96, `out of memory: .*The container used \d+ of 96 MiB`)
	add("python-small", growPython+"index 0", 64, `raise the limit of 64Mi`)
	if java := javaDir + "/runtime/bin/java"; f.languages(t)[java[1:]] != "" {
		java += " -XX:+UseG1GC -cp " + javaDir
		add("java-leak", java+" -Xmx1g Grow leak", 160, sampled)
		add("java-spike", java+" -Xmx1g Grow spike", 160, afterSpike)
		add("java-garbage", java+" -XX:InitialRAMPercentage=80 -XX:MinRAMPercentage=80 -XX:MaxRAMPercentage=80 "+
			"-XX:MaxDirectMemorySize=200m -XX:+UnlockExperimentalVMOptions -XX:G1NewSizePercent=60 Garbage", 256,
			`heap of Java may grow to 20\d MiB, and with the rest of the memory that does not fit into 256 MiB.*Lower the heap`)
	}
	return all
}

// The test runs alone, because other pods would delay the samples of the memory, and the snapshots.
func TestOutOfMemoryIsExplained(t *testing.T) {
	f := &shared
	if f.machine == cluster.Guest {
		f.deploy(t, pipeWithExits)
		testOutOfMemory(t, f.growths(t))
		return
	}
	all := alone(t).growths(t)
	// These programs load their memory while the others are killed.
	ns := f.namespace(t, "holders")
	user := f.user(t, ns)
	f.admin(t, "create", "rolebinding", "-n", ns, "edit", "--clusterrole=edit", "--user="+ns+"-developer")
	running := map[string]growth{
		"go":     {languagesImage, "/gogrow index", 256, `\d+ MiB  main.loadIndex \(main.go:`},
		"python": {languagesImage, growPython + "index 0", 256, `\d+ MiB  __main__.index \(list of 100 x bytes\)`},
	}
	for name, g := range running {
		f.create(t, pipeWithExits, g.pod(ns, name))
	}
	testOutOfMemory(t, all)
	for name, g := range running {
		out, err := f.pluginCommand(t.Context(), user, "snapshot", "-n", ns, name).CombinedOutput()
		if err != nil || !regexp.MustCompile(g.want).Match(out) {
			t.Errorf("snapshot %s (%v) does not match %q:\n%s", name, err, g.want, out)
		}
	}
}

func (g growth) pod(ns, name string) *corev1.Pod {
	pod := crashing(ns, name, strings.Fields(g.command)...)
	c := &pod.Spec.Containers[0]
	c.Image = g.image
	c.Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: *resource.NewQuantity(g.limit<<20, resource.BinarySI)}
	c.Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m")} // a fair share on a busy machine
	c.VolumeMounts = []corev1.VolumeMount{{Name: "scratch", MountPath: "/scratch"}}
	pod.Spec.Volumes = []corev1.Volume{{Name: "scratch", EmptyDir: &corev1.EmptyDirVolumeSource{Medium: corev1.StorageMediumMemory}}}
	return pod
}

// growingPods is the number of programs that run out of memory at the same time.
const growingPods = 6

// testOutOfMemory runs each program until the kernel kills it, and checks the explanation.
func testOutOfMemory(t *testing.T, all map[string]growth) {
	f := &shared
	f.awaitReady(t)
	ns := f.namespace(t, "oom")
	user := f.user(t, ns)
	// The programs mostly sleep. With t.Parallel, each would keep another test from running.
	var tests errgroup.Group
	tests.SetLimit(growingPods)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		tests.Go(func() error {
			t.Run(name, func(t *testing.T) { f.checkGrowth(t, user, ns, name, all[name]) })
			return nil
		})
	}
	required.NoError(t, tests.Wait())
}

func (f *fixture) checkGrowth(t *testing.T, user, ns, name string, g growth) {
	pod := f.create(t, pipeWithExits, g.pod(ns, name))
	// A program can thrash at its limit for longer than waitTimeout.
	f.admin(t, "wait", "-n", ns, "pod/"+name, "--for=jsonpath={.status.phase}=Failed", "--timeout=10m")
	// systemd can remove the cgroup before containerd 1 has read its events.
	for n := 1; f.machine == cluster.Guest && f.awaitEnd(t, pod).Reason != "OOMKilled"; n++ {
		if n == 4 {
			t.Fatalf("containerd has reported no OOM kill for %d pods, want one", n)
		}
		pod = f.create(t, pipeWithExits, g.pod(ns, name+"-"+strconv.Itoa(n)))
	}
	c := f.awaitCrashes(t, user, pod, v1alpha1.CoreMissing, 1)[0]
	if os.Getenv("E2E_UPDATE") != "" && f.machine == cluster.Local {
		data, err := json.Marshal(c.Spec.Process)
		required.NoError(t, err)
		required.NoError(t, os.WriteFile("../oomshapes/testdata/"+name+".json", append(data, '\n'), 0o644))
	}
	t.Logf("the exit has the memory %+v", c.Spec.Process.Exit.Memory)
	explanation, _, _ := strings.Cut(f.expectInfo(t, user, ns, pod.Name, "(?s)"+g.want), "\nEnd of the log")
	t.Log(explanation)
	if name == "java-garbage" && strings.Contains(explanation, "leak") {
		t.Error("info mentions a leak, but the program makes only garbage")
	}
	f.expectInfo(t, user, ns, "group/"+c.Status.Group, `(?s)based on 1 record.*Next step: `)
}
