// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"errors"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"

	nodehandler "example.io/coredump/cmd/nodehandler/app"
	"example.io/coredump/pkg/node/setup"
)

// mounts returns the hostPath mounts of a container as "<path on the host> <path in the
// container>", followed by " ro" if they are read-only.
func mounts(spec *corev1.PodSpec, c *corev1.Container) (list []string) {
	for _, m := range c.VolumeMounts {
		for _, v := range spec.Volumes {
			if v.Name != m.Name || v.HostPath == nil {
				continue
			}
			text := fmt.Sprintf("%s %s", v.HostPath.Path, m.MountPath)
			if m.ReadOnly {
				text += " ro"
			}
			list = append(list, text)
		}
	}
	slices.Sort(list)
	return list
}

// countHostPaths returns the number of hostPath volumes.
func countHostPaths(volumes []corev1.Volume) (n int) {
	for _, v := range volumes {
		if v.HostPath != nil {
			n++
		}
	}
	return n
}

// pipeMounts are the mounts that mode pipe needs.
var pipeMounts = []string{
	"/opt/coredump /opt/coredump", "/proc/sys/fs/suid_dumpable /host/proc/sys/fs/suid_dumpable",
	"/proc/sys/kernel /host/proc/sys/kernel", "/run /host/run ro", "/run/containerd /run/containerd ro",
	"/sys/fs/cgroup /host/sys/fs/cgroup ro", "/var/coredump /var/coredump", "/var/log/pods /var/log/pods ro",
}

func checkMounts(t *testing.T, spec corev1.PodSpec) {
	t.Helper()
	if got := mounts(&spec, &spec.Containers[0]); !slices.Equal(got, pipeMounts) ||
		countHostPaths(spec.Volumes) != len(pipeMounts) {
		t.Errorf("mounts\n%q, want\n%q", got, pipeMounts)
	}
	// Uploads use the CPU for compression. A small request sets a low priority relative to other
	// pods (a nice value only has an effect within a container). A limit would slow them down even
	// if the CPU is idle.
	r := spec.Containers[0].Resources
	if cpu := r.Requests.Cpu(); cpu.MilliValue() > 100 || !r.Limits.Cpu().IsZero() {
		t.Errorf("cpu: requests %v, limit %v", cpu, r.Limits.Cpu())
	}
}

func TestNodeComponents(t *testing.T) {
	without := func(list []string, gone string) []string {
		return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return strings.HasPrefix(s, gone+" ") })
	}
	with := func(list []string, more ...string) []string {
		list = append(slices.Clone(list), more...)
		slices.Sort(list)
		return list
	}
	caps := []corev1.Capability{"DAC_OVERRIDE", "FOWNER", "LEASE", "SETGID", "SETUID"}
	for _, tc := range []struct {
		components   []string
		mounts       []string
		capabilities []corev1.Capability
		args         []string
		hostPID      bool
		init         int
	}{
		{components: []string{"capture-socket"}, mounts: with(pipeMounts, "/run/coredump /run/coredump"),
			args: []string{"--capture=socket"}, hostPID: true,
			capabilities: append(slices.Clone(caps), "SYS_ADMIN", "SYS_CHROOT", "SYS_PTRACE")},
		{components: []string{"capture-file"}, mounts: []string{"/var/coredump /var/coredump"},
			args: []string{"--capture=file"}, capabilities: caps[:3]},
		{components: []string{"capture-file", "node-setup"}, mounts: []string{"/var/coredump /var/coredump"},
			args: []string{"--capture=file"}, capabilities: caps[:3], init: 1},
		{components: []string{"cri-o"}, mounts: with(without(without(pipeMounts, "/run"), "/run/containerd"), "/run/crio /run/crio ro"),
			capabilities: caps},
		{components: []string{"cri-dockerd"}, mounts: without(pipeMounts, "/run/containerd"),
			capabilities: caps,
			args:         []string{"--cri-endpoint=unix:///host/run/cri-dockerd.sock"}},
		{components: []string{"suid-dumpable"}, mounts: pipeMounts, capabilities: caps,
			args: []string{"--suid-dumpable=2"}},
		{components: []string{"no-exits"}, mounts: without(pipeMounts, "/sys/fs/cgroup"), capabilities: caps,
			args: []string{"--capture-exits=false"}},
		{components: []string{"selinux"}, mounts: pipeMounts, capabilities: caps},
		{components: []string{"private-mounts"}, mounts: pipeMounts, capabilities: caps},
	} {
		t.Run(strings.Join(tc.components, "+"), func(t *testing.T) {
			t.Parallel() // it mostly waits for kustomize
			all := build(t, "overlays/cert-manager", tc.components...)
			checkFlags(t, all)
			spec := pod(t, all, "nodehandler").Spec
			c := &spec.Containers[0]
			if got := mounts(&spec, c); !slices.Equal(got, tc.mounts) ||
				countHostPaths(spec.Volumes) != len(tc.mounts)+tc.init { // node-setup mounts /run/coredump
				t.Errorf("mounts\n%q, want\n%q", got, tc.mounts)
			}
			if got := c.SecurityContext.Capabilities.Add; !slices.Equal(got, tc.capabilities) {
				t.Errorf("capabilities %v, want %v", got, tc.capabilities)
			}
			if got := spec.SecurityContext.SeccompProfile.Type; got != corev1.SeccompProfileTypeRuntimeDefault {
				t.Errorf("seccomp profile %s, want the default of the container runtime", got)
			}
			for _, arg := range tc.args {
				if !slices.Contains(c.Args, arg) {
					t.Errorf("%s is not in %q", arg, c.Args)
				}
			}
			if !slices.Contains(c.Args, "/var/coredump") {
				t.Errorf("arguments %q", c.Args)
			}
			if spec.HostPID != tc.hostPID || len(spec.InitContainers) != tc.init {
				t.Errorf("hostPID %v, %d init containers", spec.HostPID, len(spec.InitContainers))
			}
			propagates := slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool {
				return m.MountPath == "/var/coredump" && m.MountPropagation != nil &&
					*m.MountPropagation == corev1.MountPropagationHostToContainer
			})
			if propagates == slices.Contains(tc.components, "private-mounts") {
				t.Errorf("mount propagation is %v", propagates)
			}
			selinux := spec.SecurityContext.SELinuxOptions
			if (selinux != nil) != slices.Contains(tc.components, "selinux") {
				t.Errorf("SELinux: %v", selinux)
			}
		})
	}
}

// Exits need the container runtime, without which status fails.
func TestCaptureFileTurnsOffExits(t *testing.T) {
	t.Parallel()
	for _, components := range [][]string{{"exit-logs", "capture-file"}, {"capture-file", "exit-logs"}} {
		args := pod(t, build(t, "overlays/cert-manager", components...), "nodehandler").Spec.Containers[0].Args
		cmd := nodehandler.NewCommand(t.Context())
		if err := cmd.ParseFlags(args); err != nil || cmd.Flag("capture-exits").Value.String() != "false" {
			t.Errorf("with %q, the node handler has the arguments %q (%v), want exits turned off", components, args, err)
		}
	}
}

// An upgrade must not mount or store anything new in mode file, unless the values ask for exits.
func TestModeFileRecordsExitsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	for values, want := range map[string][]string{
		"capture.exitLogs=true": {"/var/coredump /var/coredump"},
		"capture.exits=true,capture.exitLogs=true": {
			"/run/containerd /run/containerd ro", "/sys/fs/cgroup /host/sys/fs/cgroup ro",
			"/var/coredump /var/coredump", "/var/log/pods /var/log/pods ro",
		},
	} {
		all := render(t, "--values=helm/presets/eks-bottlerocket.yaml", "--set="+values)
		checkFlags(t, all)
		spec := pod(t, all, "nodehandler").Spec
		c := &spec.Containers[0]
		if got := mounts(&spec, c); !slices.Equal(got, want) || slices.Contains(c.Args, "--capture-exits") != (len(want) > 1) {
			t.Errorf("with %s, the node handler has the mounts %q and the arguments %q; want the mounts %q", values, got, c.Args, want)
		}
	}
}

func TestVolumesOfPodsAreMountedOnlyOnRequest(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"pipe", "socket", "file", "none"} {
		for values, want := range map[string]bool{"capture.exitLogs=true": false, "capture.collectVolumes=true": true} {
			all := render(t, "--set=capture.kubeletDir=/data/kubelet,capture.mode="+mode+","+values)
			checkFlags(t, all)
			spec := pod(t, all, "nodehandler").Spec
			c := &spec.Containers[0]
			if got := mounts(&spec, c); slices.Contains(got, "/data/kubelet/pods /host/kubelet/pods") != want {
				t.Errorf("in mode %s with %s, the mounts are %q; want the pods of the kubelet: %t", mode, values, got, want)
			}
			for _, v := range spec.Volumes {
				if v.Name == "pod-volumes" && *v.HostPath.Type != corev1.HostPathDirectoryOrCreate {
					t.Errorf("the volume has the type %s, want one with which a wrong kubeletDir lets the pod start", *v.HostPath.Type)
				}
			}
			if added := c.SecurityContext.Capabilities.Add; want && !slices.Contains(added, "LEASE") {
				t.Errorf("in mode %s, the capabilities are %q, want the ones for the files of tenants", mode, added)
			}
			added := c.SecurityContext.Capabilities.Add
			changesUser := slices.Contains(added, "SETUID") && slices.Contains(added, "SETGID")
			if needed := want || mode == "pipe" || mode == "socket"; changesUser != needed {
				t.Errorf("in mode %s with %s, the capabilities are %q; want those for the sandbox: %t", mode, values, added, needed)
			}
		}
	}
}

func TestHeapDumpsOfTheDumpDirectoryAreUploadedOnlyOnRequest(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]bool{"capture.exitLogs=true": false, "capture.uploadHeapDumps=true": true} {
		all := render(t, "--set="+values)
		checkFlags(t, all)
		if args := pod(t, all, "nodehandler").Spec.Containers[0].Args; slices.Contains(args, "--upload-heap-dumps") != want {
			t.Errorf("with %s, the arguments are %q; want --upload-heap-dumps: %t", values, args, want)
		}
	}
	checkRejected(t, map[string]string{"image.registry=coredump.invalid,store.url=s3://b,capture.mode=none,capture.uploadHeapDumps=true": "reads no files"})
}

func TestExplicitSocketMountsOnlyItsDirectory(t *testing.T) {
	t.Parallel()
	const dir = "/var/snap/microk8s/common/run"
	spec := pod(t, render(t, "--values=helm/presets/microk8s.yaml"), "nodehandler").Spec
	got := mounts(&spec, &spec.Containers[0])
	if !slices.Contains(got, dir+" /host"+dir+" ro") || slices.ContainsFunc(got, func(m string) bool { return strings.HasPrefix(m, "/run") }) {
		t.Errorf("the mounts are %q, want %s and nothing of /run", got, dir)
	}
}

func TestChartMovesCorepipe(t *testing.T) {
	t.Parallel()
	const dir = "/home/kubernetes/bin/coredump"
	spec := pod(t, render(t, "--set=capture.hostDir="+dir), "nodehandler").Spec
	got := mounts(&spec, &spec.Containers[0])
	if !slices.Contains(got, dir+" "+dir) || len(got) != len(pipeMounts) || slices.Contains(got, pipeMounts[0]) || !slices.Contains(spec.Containers[0].Args, "--host-dir="+dir) {
		t.Errorf("mounts %q, arguments %q", got, spec.Containers[0].Args)
	}
	if _, err := setup.PipePattern(dir + "/corepipe-0123456789ab"); err != nil {
		t.Error(err)
	}
}

func TestDocumentedNodeConfigurationMatchesTheManifests(t *testing.T) {
	t.Parallel()
	service, serviceErr := os.ReadFile("examples/coredump-install.service")
	kubelet, kubeletErr := os.ReadFile("examples/kubelet-shutdown.yaml")
	if err := errors.Join(serviceErr, kubeletErr); err != nil {
		t.Fatal(err)
	}
	unit := regexp.MustCompile(`ExecStart=\S+/nodehandler (.*)`).FindSubmatch(service)
	if unit == nil {
		t.Fatal("examples/coredump-install.service does not run nodehandler")
	}
	cmd, args, err := nodehandler.NewCommand(t.Context()).Find(strings.Fields(string(unit[1])))
	if err != nil || cmd.Name() != "install" {
		t.Fatalf("Find(%s) = %s, %v; want the command install", unit[1], cmd.Name(), err)
	}
	if err := errors.Join(cmd.ParseFlags(args), cmd.ValidateArgs(cmd.Flags().Args())); err != nil {
		t.Errorf("nodehandler rejects the documented arguments %s: %v", unit[1], err)
	}
	class := get[*schedulingv1.PriorityClass](t, build(t, "overlays/self-signed"), "coredump-system")
	if want := fmt.Sprintf("{priority: %d, ", class.Value); !strings.Contains(string(kubelet), want) {
		t.Errorf("examples/kubelet-shutdown.yaml does not configure the kubelet with %q", want)
	}
}

// A directory can only be removed if its parent is mounted.
func TestUninstallMountsTheParentsOfAllDirectories(t *testing.T) {
	t.Parallel()
	spec := get[*appsv1.DaemonSet](t, build(t, "uninstall"), "coredump-uninstall").Spec.Template.Spec
	work := spec.InitContainers[0]
	wait := spec.Containers[0]
	cmd := nodehandler.NewCommand(t.Context())
	for _, c := range []corev1.Container{work, wait} {
		sub, args, err := cmd.Find(c.Args)
		if err != nil || sub.Name() != "uninstall" {
			t.Fatalf("Find(%q) = %s, %v; want the command uninstall", c.Args, sub.Name(), err)
		}
		if err := sub.ParseFlags(args); err != nil {
			t.Errorf("nodehandler rejects the flags in %q: %v", c.Args, err)
		}
		if err := sub.ValidateArgs(sub.Flags().Args()); (err == nil) != (c.Name == "uninstall" || c.Name == "wait") {
			t.Errorf("%s: ValidateArgs(%q) = %v, want success exactly for the containers uninstall and wait",
				c.Name, c.Args, err)
		}
		// A pod can change the owner of the files in the dump directory.
		want := map[string][]corev1.Capability{"uninstall": {"DAC_OVERRIDE", "FOWNER"}}[c.Name]
		if s := c.SecurityContext; !slices.Equal(s.Capabilities.Add, want) || !*s.ReadOnlyRootFilesystem {
			t.Errorf("%s: security context = %v, want the capabilities %q and a read-only root", c.Name, s, want)
		}
		if !strings.HasPrefix(c.Image, "coredump.invalid/nodehandler:") {
			t.Errorf("%s: image %s", c.Name, c.Image)
		}
	}
	have := mounts(&spec, &work)
	handler := pod(t, build(t, "overlays/self-signed", "capture-socket"), "nodehandler").Spec
	for _, m := range mounts(&handler, &handler.Containers[0]) {
		host, _, _ := strings.Cut(m, " ")
		if strings.HasSuffix(m, " ro") || strings.HasPrefix(host, "/proc/") {
			continue // not a directory that coredump creates
		}
		parent := path.Dir(host)
		if want := parent + " /host" + parent; !slices.Contains(have, want) {
			t.Errorf("%s cannot be removed: %q is not among %q", host, want, have)
		}
	}
	if len(wait.VolumeMounts) != 0 || spec.HostPID || *spec.AutomountServiceAccountToken {
		t.Errorf("container wait has mounts %v, hostPID %v, token %v", wait.VolumeMounts, spec.HostPID, *spec.AutomountServiceAccountToken)
	}
}
