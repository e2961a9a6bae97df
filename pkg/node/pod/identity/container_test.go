// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"bytes"
	"maps"
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/required"
)

var must = required.NoError

func TestFillCopiesTheIdentity(t *testing.T) {
	w := Container{
		Namespace: "team", NamespaceUID: "ns-1", Pod: "web-0", PodUID: uid1, Container: "app",
		ContainerID: "containerd://" + ctr1, Image: "web:1", ImageID: "web@sha256:1",
		Labels: map[string]string{"app": "web"}, Owner: &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: "web"},
		Node: Node{"n1", "prod"}, Verified: true, PodStartTime: epoch,
	}
	var d v1alpha1.CoreDump
	w.Fill(&d)
	want := v1alpha1.CoreDumpSpec{
		PodName: "web-0", PodUID: uid1, NamespaceUID: "ns-1", ContainerName: "app",
		ContainerID: "containerd://" + ctr1, Image: "web:1", ImageID: "web@sha256:1",
		NodeName: "n1", ClusterName: "prod", Owner: d.Spec.Owner, PodStartTime: d.Spec.PodStartTime,
		Capture: v1alpha1.Capture{Identity: v1alpha1.IdentityVerified},
	}
	if d.Namespace != "team" || d.Spec != want || *d.Spec.Owner != *w.Owner || !d.Spec.PodStartTime.Time.Equal(epoch) || !maps.Equal(d.Labels, w.Labels) {
		t.Errorf("Fill = %+v, want the namespace team, the spec %+v, and owner, start time and labels of %+v", d, want, w)
	}
	w.Verified = false
	if w.Fill(&d); d.Spec.Capture.Identity != v1alpha1.IdentityClaimed {
		t.Errorf("Capture of an unverified container = %+v, want IdentityClaimed", d.Spec.Capture)
	}
}

func TestHeapDumpHasTheLimitsOfItsContainer(t *testing.T) {
	p := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{
		{Name: "agent", Command: []string{"java", "-Xmx16m", "Agent"}},
		{Name: "app", Env: []corev1.EnvVar{{Name: "JAVA_TOOL_OPTIONS", Value: "-Xmx48m"}}},
	}}}
	p.Spec.Containers[1].Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("256Mi")}
	c := Container{Container: "app"}
	c.setPod(convertPod(p), "")
	var d v1alpha1.CoreDump
	d.Spec.Capture.Format = v1alpha1.FormatHPROF
	c.Fill(&d)
	if s := d.Spec; s.JavaHeapLimit != 48<<20 || !s.JavaHeapLimitUncertain || s.Process.Memory == nil || s.Process.Memory.Limit != 256<<20 {
		t.Errorf("Fill = %+v, want an uncertain heap limit of 48 MiB, and a memory limit of 256 MiB", s)
	}
}

func FuzzDecodeContainer(f *testing.F) {
	full := Container{
		Namespace: "team", NamespaceUID: "ns-1", NamespaceLabels: map[string]string{"a": "b"}, Pod: "web-0",
		PodUID: uid1, Container: "app", Sandbox: true, ContainerID: "containerd://x",
		PodStartTime: epoch, Image: "web:1", ImageID: "i", Labels: map[string]string{"app": "web"},
		Annotations: map[string]string{"c": "d"}, Owner: &v1alpha1.OwnerReference{Kind: "K"},
		Node: Node{"n1", "prod"}, LogPath: "/var/log/pods/x", Verified: true, Sources: []Source{FromAPI},
	}
	data, err := full.encode()
	if err != nil {
		f.Fatal(err)
	}
	if back, err := DecodeContainer(data); err != nil || !reflect.DeepEqual(back, full) {
		f.Fatalf("DecodeContainer = %+v, %v; want %+v", back, err, full)
	}
	f.Add(data)
	f.Add([]byte(`{"namespace":"../x","pod":"p","podUID":"u"}`))
	f.Add(bytes.Repeat([]byte(" "), maxIdentityFile+1))
	f.Fuzz(func(t *testing.T, data []byte) {
		w, err := DecodeContainer(data)
		if err != nil {
			if !reflect.DeepEqual(w, Container{}) {
				t.Fatalf("DecodeContainer = %+v, %v; want an empty container with an error", w, err)
			}
			return
		}
		must(t, w.check())
		again, err := w.encode()
		if err != nil {
			t.Skip() // escaped characters make it too large
		}
		if back, err := DecodeContainer(again); err != nil || back.Pod != w.Pod || back.Namespace != w.Namespace ||
			back.Container != w.Container {
			t.Fatalf("DecodeContainer after encoding = %+v, %v; want the names of %+v", back, err, w)
		}
	})
}
