// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storagetest

import (
	_ "embed" // for summary.json
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

// services is the number of programs that Record describes.
const services = 20

// summaryJSON is the summary of a real crash: a C++ service with 8 threads.
//
//go:embed summary.json
var summaryJSON string

// summaries returns the summaries of the services.
var summaries = sync.OnceValue(func() (all []*v1alpha1.CrashSummary) {
	for i := range services {
		s := &v1alpha1.CrashSummary{}
		if err := json.Unmarshal([]byte(strings.ReplaceAll(summaryJSON, "checkout", serviceName(i))), s); err != nil {
			panic(err)
		}
		all = append(all, s)
	}
	return all
})

func serviceName(i int) string { return fmt.Sprintf("service%02d", i%services) }

// Record returns the record of the dump k. It has the size of a real one, with the stacks of 8
// threads. Records with different numbers differ like those of a few services on many nodes.
func Record(k storage.Key, i int) *v1alpha1.CoreDump {
	random := rand.New(rand.NewPCG(uint64(i), 0))
	hex := func(digits int) string {
		var b strings.Builder
		for b.Len() < digits {
			fmt.Fprintf(&b, "%016x", random.Uint64())
		}
		return b.String()[:digits]
	}
	name := serviceName(i)
	d := &v1alpha1.CoreDump{}
	d.APIVersion = v1alpha1.SchemeGroupVersion.String()
	d.Kind = "CoreDump"
	d.Namespace = k.Namespace
	d.Name = k.Name()
	d.Labels = map[string]string{
		"app.kubernetes.io/name": name, "app.kubernetes.io/instance": name + "-production", "pod-template-hash": "5d8f7c9b4",
	}
	image := "registry.example.com/shop/" + name
	d.Spec = v1alpha1.CoreDumpSpec{
		PodName: k.Pod, PodUID: "0b6c9a52-2f1d-4b8e-9d7a-" + hex(12), NamespaceUID: "7f3f6c1e-58a5-4f0a-8a53-0d9c1f0e4b11",
		ContainerName: k.Container, ContainerID: "containerd://" + hex(64),
		Image: image + ":1.4.2", ImageID: image + "@sha256:" + strings.Repeat("5d", 32),
		NodeName: fmt.Sprintf("node-%d", i%50), ClusterUID: "caefd853-769c-45da-8371-5eba51ee67bc",
		Owner: &v1alpha1.OwnerReference{
			APIVersion: "apps/v1", Kind: "ReplicaSet", Name: name + "-5d8f7c9b4", UID: "4a1b6f0e-93d7-4a52-8a55-6f1e2d3c4b5a",
		},
		Process: v1alpha1.Process{
			Executable: "/app/bin/" + name + "-server", Comm: name, PID: 7, HostPID: int64(1000 + i), Signal: 11, SignalName: "SIGSEGV",
			Time: metav1.NewTime(k.Time()),
		},
		Capture: v1alpha1.Capture{Mode: v1alpha1.CapturePipe, Identity: v1alpha1.IdentityVerified, Handler: "v1.0.0"},
	}
	d.Status = v1alpha1.CoreDumpStatus{
		Size: 1<<30 + int64(i), StoredSize: 1<<28 + int64(i), Codec: string(storage.CodecZstd), SHA256: hex(64), Checksum: "crc64nvme:" + hex(11) + "=",
		Context: &v1alpha1.StoredContext{StoredSize: 4096, SHA256: hex(64), Files: []v1alpha1.ContextFile{
			{Name: "container.json", Size: 402}, {Name: "container.log", Size: 65536}, {Name: "pod.json", Size: 1830}, {Name: "proc/maps", Size: 6730},
			{Name: "proc/status", Size: 1418}, {Name: "stacks.json", Size: 14796}, {Name: "stacks.txt", Size: 3162},
		}},
		Summary: randomized(summaries()[i%services], random),
	}
	return d
}

// randomized returns a copy with the memory layout of another process.
func randomized(s *v1alpha1.CrashSummary, random *rand.Rand) *v1alpha1.CrashSummary {
	s = s.DeepCopy()
	program := uint64(random.Uint32()) << 12
	libraries := uint64(random.Uint32N(1<<26)) << 12
	move := func(address *string) {
		a, err := strconv.ParseUint(*address, 0, 64)
		switch {
		case err != nil || a < 1<<32:
			return
		case a < 0x7000_0000_0000:
			a += program
		default:
			a -= libraries
		}
		*address = "0x" + strconv.FormatUint(a, 16)
	}
	first := int64(random.Uint32N(1 << 22))
	s.TID = first
	for i := range s.Frames {
		move(&s.Frames[i].Address)
	}
	for i := range s.Stacks {
		for j := range s.Stacks[i].ThreadIDs {
			first++
			s.Stacks[i].ThreadIDs[j] = first
		}
		for j := range s.Stacks[i].Frames {
			move(&s.Stacks[i].Frames[j].Address)
		}
	}
	for i := range s.Modules {
		move(&s.Modules[i].Start)
	}
	return s
}
