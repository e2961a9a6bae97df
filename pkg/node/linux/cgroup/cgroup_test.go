// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cgroup

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
)

const (
	uid   = "87a18a64-b74a-454a-b10b-a4a36059d0a3"
	under = "87a18a64_b74a_454a_b10b_a4a36059d0a3"
	hash  = "b1e89a2fcc688644de3eb95aee8025ce"
	ctr   = "05c48c82caff3be3d7f1e896981dd410e81487538936914f32b624d168de9db0"

	otherUID   = "11111111-2222-3333-4444-555555555555"
	otherUnder = "11111111_2222_3333_4444_555555555555"
	otherCtr   = "ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff"
)

// formats contains the cgroups that kubelets and runtimes create for containers.
var formats = []struct {
	name, path string
	want       ID
}{
	{"containerd, systemd, guaranteed", "/kubepods.slice/kubepods-pod" + under + ".slice/cri-containerd-" + ctr + ".scope", ID{uid, ctr}},
	{"containerd, systemd, burstable", "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod" + under + ".slice/cri-containerd-" + ctr + ".scope", ID{uid, ctr}},
	{"containerd, systemd, best effort", "/kubepods.slice/kubepods-besteffort.slice/kubepods-besteffort-pod" + under + ".slice/cri-containerd-" + ctr + ".scope", ID{uid, ctr}},
	{"containerd, cgroupfs, guaranteed", "/kubepods/pod" + uid + "/" + ctr, ID{uid, ctr}},
	{"containerd, cgroupfs, burstable", "/kubepods/burstable/pod" + uid + "/" + ctr, ID{uid, ctr}},
	{"containerd, cgroupfs, best effort", "/kubepods/besteffort/pod" + uid + "/" + ctr, ID{uid, ctr}},
	{"static pod, systemd", "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod" + hash + ".slice/cri-containerd-" + ctr + ".scope", ID{hash, ctr}},
	{"static pod, cgroupfs", "/kubepods/burstable/pod" + hash + "/" + ctr, ID{hash, ctr}},
	{"cri-o, systemd", "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod" + under + ".slice/crio-" + ctr + ".scope", ID{uid, ctr}},
	{"cri-o, cgroupfs", "/kubepods/burstable/pod" + uid + "/crio-" + ctr, ID{uid, ctr}},
	{"docker, systemd", "/kubepods.slice/kubepods-pod" + under + ".slice/docker-" + ctr + ".scope", ID{uid, ctr}},
	{"docker, cgroupfs", "/kubepods/besteffort/pod" + uid + "/" + ctr, ID{uid, ctr}},
	{"docker without scopes", "/kubepods.slice/kubepods-besteffort.slice/kubepods-besteffort-pod" + under + ".slice/" + ctr, ID{uid, ctr}},
	{"podman", "/kubepods.slice/kubepods-pod" + under + ".slice/libpod-" + ctr + ".scope", ID{uid, ctr}},
	{"kubelet with systemd, runtime with cgroupfs",
		"/system.slice/containerd.service/kubepods-burstable-pod" + under + ".slice:cri-containerd:" + ctr,
		ID{uid, ctr}},
	{"kubelet with systemd, runtime with cgroupfs, at the root",
		"/kubepods-besteffort-pod" + under + ".slice:cri-containerd:" + ctr, ID{uid, ctr}},
	{"kubelet with systemd, runtime with cgroupfs, without .slice",
		"/kuberuntime/containerd/kubepods-pod" + under + ":cri-containerd:" + ctr, ID{uid, ctr}},
	{"kubelet with systemd, cri-o with cgroupfs",
		"/system.slice/crio.service/kubepods-pod" + hash + ".slice:crio:" + ctr, ID{hash, ctr}},
	{"kubelet with cgroup root, systemd", "/kubelet.slice/kubelet-kubepods.slice/kubelet-kubepods-burstable.slice/kubelet-kubepods-burstable-pod" + under + ".slice/cri-containerd-" + ctr + ".scope", ID{uid, ctr}},
	{"kubelet with cgroup root, guaranteed", "/kubelet.slice/kubelet-kubepods.slice/kubelet-kubepods-pod" + hash + ".slice/cri-containerd-" + ctr + ".scope", ID{hash, ctr}},
	{"kubelet with cgroup root, cgroupfs", "/kubelet/kubepods/burstable/pod" + uid + "/" + ctr, ID{uid, ctr}},
	{"kind, cgroup v1", "/docker/" + otherCtr + "/kubelet/kubepods/burstable/pod" + uid + "/" + ctr, ID{uid, ctr}},
	{"kind, cgroup v2", "/system.slice/docker-" + otherCtr + ".scope/kubelet.slice/kubelet-kubepods.slice/kubelet-kubepods-pod" + under + ".slice/cri-containerd-" + ctr + ".scope", ID{uid, ctr}},
}

func TestParseSupportsAllFormats(t *testing.T) {
	for _, s := range formats {
		for form, text := range map[string]string{
			"v2":                  "0::" + s.path + "\n",
			"no newline":          "0::" + s.path,
			"removed":             "0::" + s.path + " (deleted)\n",
			"v1":                  "12:pids:" + s.path + "\n11:cpu,cpuacct:" + s.path + "\n1:name=systemd:" + s.path + "\n",
			"v1, some unused":     "13:rdma:/\n12:misc:/\n11:memory:" + s.path + "\n",
			"hybrid, v2 unused":   "11:memory:" + s.path + "\n1:name=systemd:" + s.path + "\n0::/\n",
			"hybrid, v2 service ": "11:memory:" + s.path + "\n0::/system.slice/containerd.service\n",
		} {
			got, err := Parse(text)
			if err != nil || got != s.want {
				t.Errorf("%s, %s: Parse = %+v, %v; want %+v", s.name, form, got, err, s.want)
			}
		}
		for _, below := range []string{"/init.scope", "/container", "/a/b",
			"/system.slice/docker-" + otherCtr + ".scope"} {
			if got, err := Parse("0::" + s.path + below + "\n"); err != nil || got != s.want {
				t.Errorf("%s, %s below: %+v, %v", s.name, below, got, err)
			}
		}
	}
}

// The file has lines of /proc/PID/cgroup from nodes with CRI-O 1.34.
func TestParseSupportsRealCgroupsOfCRIO(t *testing.T) {
	text, err := os.ReadFile("testdata/crio.txt")
	if err != nil {
		t.Fatal(err)
	}
	var got []ID
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		id, err := Parse(line)
		if monitor := strings.Contains(line, "conmon"); errors.Is(err, ErrNoPod) != monitor || errors.Is(err, ErrUnclear) {
			t.Errorf("Parse(%q) returns %v, want ErrNoPod only for conmon", line, err)
		}
		got = append(got, id)
	}
	want := []ID{
		{"56188e4b-3ace-4868-9142-add3a189827a", "88bc1a7d0da76da6e3317809787a936243420705a73d8f0bc1651f55b96e5293"}, {},
		{"19c37973-f99c-408f-ba68-915ef3d0c809", "ddde0978101b9159ff04bc727cf438b1bbe2bdbd1762adaed6b3d3fe8f3a6bda"}, {},
		{"47c8b5b5-4b98-438b-80bf-ddc99a20ed90", "182f326af65465d39c91e0476cb1ffb68233af0decf64067e399a6402c83255b"},
	}
	if !slices.Equal(got, want) {
		t.Errorf("Parse returns %+v, want %+v", got, want)
	}
}

func TestProcessesOfTheHostHaveNoPod(t *testing.T) {
	for _, text := range []string{
		"0::/\n",
		"0::/init.scope\n",
		"0::/system.slice/kubelet.service\n",
		"0::/system.slice/containerd.service\n",
		"0::/system.slice/docker-" + ctr + ".scope\n",
		"12:pids:/user.slice/user-1000.slice/session-1.scope\n1:name=systemd:/user.slice/user-1000.slice/session-1.scope\n0::/user.slice\n",
		"0::/machine.slice/libpod-" + ctr + ".scope/container\n",
		"0::/k8s.io/" + ctr + "\n",
		// Monitors of containers.
		"0::/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod" + under + ".slice/crio-conmon-" + ctr + ".scope\n",
		"0::/kubepods/pod" + uid + "/crio-conmon-" + ctr + "\n",
		"0::/system.slice/crio-conmon-" + ctr + ".scope\n",
		// Users of the host can create cgroups there.
		"0::/user.slice/user-1000.slice/user@1000.service/kubepods/pod" + uid + "/" + ctr + "\n",
	} {
		if id, err := Parse(text); !errors.Is(err, ErrNoPod) || errors.Is(err, ErrUnclear) || id != (ID{}) {
			t.Errorf("Parse(%q) = %+v, %v; want only ErrNoPod", text, id, err)
		}
	}
}

func TestInvalidCgroupsAreNotTreatedAsTheHost(t *testing.T) {
	pod := "/kubepods.slice/kubepods-pod" + under + ".slice"
	for _, text := range []string{
		"", "\n", "0::", "0:/x", "x::/\n", "::/\n", "0::x\n", "0::/\n\n0::/\n", "\x00", "-1::/\n",
		"0::/system.slice\ngarbage\n",
		"0::/kubepods\n", "0::/kubepods.slice\n", "0::/kubepods/burstable\n",
		"0::/kubepods.slice/kubepods-burstable.slice\n",
		"0::/kubepods/pod" + uid + "\n", "0::" + pod + "\n",
		"0::/kubepods/pod" + under + "/" + ctr + "\n",
		"0::/kubepods/pod" + strings.ToUpper(uid) + "/" + ctr + "\n",
		"0::/kubepods/pod" + uid + "x/" + ctr + "\n",
		"0::/kubepods/guaranteed/pod" + uid + "/" + ctr + "\n",
		"0::/kubepods/" + uid + "/" + ctr + "\n",
		"0::/kubepods/burstable/burstable/pod" + uid + "/" + ctr + "\n",
		"0::" + pod + "/cri-containerd-" + ctr[1:] + ".scope\n",
		"0::" + pod + "/evil-" + ctr + ".scope\n",
		"0::" + pod + "/kata_overhead\n",
		"0::" + pod + "/docker-" + ctr + ".scope.d\n",
		"0::/kubepods.slice/kubepods-burstable-pod" + under + ".slice/cri-containerd-" + ctr + ".scope\n",
		"0::/kubepods.slice/kubepods-burstable.slice/kubepods-besteffort-pod" + under + ".slice/cri-containerd-" + ctr + ".scope\n",
		"0::/a.slice/b-kubepods.slice/b-kubepods-pod" + under + ".slice/cri-containerd-" + ctr + ".scope\n",
		"0::/x/my-kubepods/pod" + uid + "/" + ctr + "\n",
		"0::/kubepods-pod" + under + ".slice:evil:" + ctr + "\n",
		"0::/kubepods-pod" + under + ".slice:crio:" + ctr + ":x\n",
		"0::/kubepods-" + under + ".slice:crio:" + ctr + "\n",
	} {
		if id, err := Parse(text); !errors.Is(err, ErrUnclear) || errors.Is(err, ErrNoPod) || id != (ID{}) {
			t.Errorf("Parse(%.100q) = %+v, %v; want only ErrUnclear", text, id, err)
		}
	}
}

func TestContradictoryHierarchiesAreRejected(t *testing.T) {
	a := "/kubepods/pod" + uid + "/" + ctr
	b := "/kubepods/pod" + otherUID + "/" + ctr
	c := "/kubepods/pod" + uid + "/" + otherCtr
	for _, other := range []string{b, c} {
		if id, err := Parse("2:pids:" + a + "\n1:memory:" + other + "\n"); !errors.Is(err, ErrUnclear) {
			t.Errorf("Parse = %+v, %v; want ErrUnclear", id, err)
		}
	}
}

// Tenants can choose the names of cgroups below that of their container.
func TestP3_ForgedCgroupBelowContainerIsIgnored(t *testing.T) {
	forged := []string{
		"/kubepods/pod" + otherUID + "/" + otherCtr,
		"/kubepods.slice/kubepods-pod" + otherUnder + ".slice/cri-containerd-" + otherCtr + ".scope",
		"/cri-containerd-" + otherCtr + ".scope",
		"/crio-conmon-" + otherCtr + ".scope",
		"/kubepods-pod" + otherUnder + ".slice:cri-containerd:" + otherCtr,
		"/../pod" + otherUID + "/" + otherCtr,
		"/user.slice", "/..", "/x:0::/", "/ (deleted)",
	}
	for _, s := range formats {
		for _, f := range forged {
			if id, err := Parse("0::" + s.path + f + "\n"); err != nil || id != s.want {
				t.Errorf("%s with %s below: %+v, %v", s.name, f, id, err)
			}
		}
	}
}

// In a private cgroup namespace, the paths of other cgroups start with /.. and can contain the name
// of any pod.
func TestP3_PathOutsideOfNamespaceIsRejected(t *testing.T) {
	for _, path := range []string{"/..", "/../..", "/../pod" + uid + "/" + ctr, "/../kubepods/pod" + uid + "/" + ctr,
		"/../../../kubepods.slice/kubepods-pod" + under + ".slice/crio-" + ctr + ".scope"} {
		for _, text := range []string{"0::" + path + "\n",
			"2:memory:/kubepods/pod" + uid + "/" + ctr + "\n0::" + path + "\n"} {
			if id, err := Parse(text); !errors.Is(err, ErrUnclear) || errors.Is(err, ErrNoPod) {
				t.Errorf("Parse(%q) = %+v, %v; want only ErrUnclear", text, id, err)
			}
		}
	}
}

// Tenants can create paths that are so long that the text is truncated.
func TestP3_TruncatedTextDoesNotChangeThePod(t *testing.T) {
	for _, s := range formats {
		text := "9:pids:" + s.path + "/" + strings.Repeat("x", 200) + "\n1:memory:" + s.path + "/a\n"
		for n := range len(text) {
			id, err := Parse(text[:n])
			if err == nil && (id.PodUID != s.want.PodUID || id.ContainerID != s.want.ContainerID) {
				t.Fatalf("%s, truncated to %q: %+v", s.name, text[:n], id)
			}
			if n > len("9:pids:"+s.path)+200 && err != nil {
				t.Fatalf("%s, truncated to %q: %v", s.name, text[:n], err)
			}
		}
	}
}

func TestParseReturnsAnyUID(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	hex := func(n int) string {
		var b strings.Builder
		for range n {
			fmt.Fprintf(&b, "%x", random.IntN(16))
		}
		return b.String()
	}
	for range 2000 {
		u := strings.Join([]string{hex(8), hex(4), hex(4), hex(4), hex(12)}, "-")
		c := hex(64)
		s := formats[random.IntN(len(formats))]
		if s.want.PodUID == hash {
			u = hex(32)
		}
		path := strings.NewReplacer(ctr, c, uid, u, under, strings.ReplaceAll(u, "-", "_"), hash, u).Replace(s.path)
		if id, err := Parse("0::" + path + "\n"); err != nil || id.PodUID != u || id.ContainerID != c {
			t.Fatalf("Parse(%s) = %+v, %v; want the pod %s and the container %s", path, id, err, u, c)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, s := range formats {
		f.Add("0::" + s.path + "\n")
		f.Add("2:pids:" + s.path + "/x\n1:name=systemd:" + s.path + "\n0::/\n")
	}
	f.Add("0::/../pod" + uid + "/" + ctr + "\n")
	f.Fuzz(func(t *testing.T, text string) {
		id, err := Parse(text)
		if err != nil {
			if id != (ID{}) || errors.Is(err, ErrNoPod) == errors.Is(err, ErrUnclear) {
				t.Fatalf("Parse = %+v, %v; want no ID, and either ErrNoPod or ErrUnclear", id, err)
			}
			return
		}
		if len(id.ContainerID) != 64 || strings.Trim(id.ContainerID, "0123456789abcdef") != "" || len(id.PodUID) != 36 && len(id.PodUID) != 32 ||
			strings.Trim(id.PodUID, "0123456789abcdef-") != "" {
			t.Fatalf("Parse = %+v, want a container ID of 64 hex digits and a pod UID of 32 or 36 characters", id)
		}
		if !strings.Contains(text, "kubepods") || !strings.Contains(text, id.ContainerID) {
			t.Fatalf("Parse = %+v, but the text lacks kubepods or this container", id)
		}
		// A second container is a contradiction.
		other := "7:x:/kubepods/pod" + otherUID + "/" + otherCtr + "\n"
		if id.PodUID != otherUID {
			if _, err := Parse(other + text + "\n"); !errors.Is(err, ErrUnclear) {
				t.Fatalf("Parse with a second container = %v, want ErrUnclear", err)
			}
		}
	})
}
