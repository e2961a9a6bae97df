// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"example.io/coredump/pkg/node/linux/cgroup"
)

const (
	uid1 = "87a18a64-b74a-454a-b10b-a4a36059d0a3"
	uid2 = "11111111-2222-3333-4444-555555555555"
	hash = "b1e89a2fcc688644de3eb95aee8025ce"
)

var (
	ctr1 = strings.Repeat("1a", 32)
	ctr2 = strings.Repeat("2b", 32)
	box  = strings.Repeat("3c", 32)
)

// livePod returns a pod with the given container IDs, the current one first.
func livePod(uid string, ids ...string) *corev1.Pod {
	p := newPod(uid, at(5))
	p.Annotations = map[string]string{AnnotationPrefix + "enabled": "true", "other": "x"}
	s := &p.Status.ContainerStatuses[0]
	s.State = corev1.ContainerState{}
	s.LastTerminationState = corev1.ContainerState{}
	if len(ids) > 0 {
		s.ContainerID = "containerd://" + ids[0]
		s.State.Running = &corev1.ContainerStateRunning{StartedAt: at(100)}
	}
	if len(ids) > 1 {
		s.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{ContainerID: "containerd://" + ids[1],
			StartedAt: at(10)}
	}
	return p
}

func teamNamespace() *corev1.Namespace {
	n := ns("ns-1", at(0))
	n.Labels = map[string]string{AnnotationPrefix + "capture": "disabled", "kubernetes.io/metadata.name": "team"}
	return n
}

func lookup(t *testing.T, s *Sources, pod, container string) (Container, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	return s.Lookup(ctx, cgroup.ID{PodUID: pod, ContainerID: container}, at(150).Time)
}

func (c *cluster) sources(cri *CRI) *Sources {
	return &Sources{Node: Node{NodeName: "n1", ClusterName: "prod"}, Kubernetes: c.Kubernetes, CRI: cri}
}

// checkContainer checks the fields that each source reports.
func checkContainer(t *testing.T, w Container, err error, sources ...Source) {
	t.Helper()
	must(t, err)
	if w.Namespace != "team" || w.Pod != "web-0" || w.PodUID != uid1 || w.Container != "app" ||
		w.ContainerID != "containerd://"+ctr1 || w.Image != "web:1" || w.ImageID != "web@sha256:1" ||
		w.NodeName != "n1" || w.ClusterName != "prod" || !w.Verified || !slices.Equal(w.Sources, sources) {
		t.Errorf("container = %+v, want the verified team/web-0/app on n1 in prod, with its IDs and image, from %v",
			w, sources)
	}
	if slices.Contains(sources, FromAPI) && (w.Labels["pod-template-hash"] != "5d4" || !w.PodStartTime.Equal(at(6).Time) || w.Owner.Name != "web" ||
		!maps.Equal(w.Annotations, map[string]string{AnnotationPrefix + "enabled": "true"})) {
		t.Errorf("container = %+v, want the hash 5d4, start time, owner web and the one annotation from the API", w)
	}
}

func TestLookupCombinesRuntimeAndAPI(t *testing.T) {
	f := newRuntime(t)
	f.add(ctr1, "team", "web-0", uid1, "app")
	c := newCluster(t, teamNamespace(), livePod(uid1, ctr1))
	w, err := lookup(t, c.sources(f.client(t)), uid1, ctr1)
	checkContainer(t, w, err, FromRuntime, FromAPI)
	if w.NamespaceUID != "ns-1" || !maps.Equal(w.NamespaceLabels, teamNamespace().Labels) ||
		!strings.HasSuffix(w.LogPath, "/0.log") {
		t.Errorf("Lookup = %+v, want the UID ns-1 and the labels of the namespace, and the log 0.log", w)
	}
}

func TestLookupNeedsOnlyOneSource(t *testing.T) {
	f := newRuntime(t)
	f.add(ctr1, "team", "web-0", uid1, "app")
	t.Run("runtime without Kubernetes", func(t *testing.T) {
		w, err := lookup(t, &Sources{Node: Node{NodeName: "n1", ClusterName: "prod"}, CRI: f.client(t)}, uid1, ctr1)
		checkContainer(t, w, err, FromRuntime)
	})
	t.Run("runtime, unknown pod", func(t *testing.T) {
		c := newCluster(t, teamNamespace())
		w, err := lookup(t, c.sources(f.client(t)), uid1, ctr1)
		checkContainer(t, w, err, FromRuntime)
		if w.NamespaceUID != "ns-1" {
			t.Errorf("Lookup = %+v, want the namespace UID ns-1", w)
		}
	})
	t.Run("API without runtime", func(t *testing.T) {
		for _, p := range []*corev1.Pod{livePod(uid1, ctr1), livePod(uid1, ctr2, ctr1)} {
			c := newCluster(t, teamNamespace(), p)
			for _, cri := range []*CRI{nil, NewCRI(nil), newRuntime(t).client(t)} {
				w, err := lookup(t, c.sources(cri), uid1, ctr1)
				checkContainer(t, w, err, FromAPI)
			}
		}
	})
	t.Run("API, runtime does not respond", func(t *testing.T) {
		useDefault(t, &confirmTimeout)
		hung := newRuntime(t)
		cri := hung.client(t)
		hung.hang("ContainerStatus")
		c := newCluster(t, teamNamespace(), livePod(uid1, ctr1))
		w, err := lookup(t, c.sources(cri), uid1, ctr1)
		checkContainer(t, w, err, FromAPI)
	})
}

// The kubelet passes the labels and annotations of a pod to the runtime when it creates the
// sandbox.
func TestRuntimeCompletesAPodThatTheAPIDoesNotHave(t *testing.T) {
	f := newRuntime(t)
	f.add(ctr1, "team", "web-0", uid1, "app")
	for id, created := range map[string]int{"failed": 7, box: 9} {
		f.sandboxes[id] = &runtimeapi.PodSandboxStatus{
			Id: id, CreatedAt: at(created).UnixNano(),
			Labels:      map[string]string{"pod-template-hash": "5d4", labelPodUID: uid1, labelPodName: "web-0"},
			Annotations: map[string]string{AnnotationPrefix + "capture": "disabled", "other": "x"},
		}
	}
	starting := livePod(uid1, ctr1)
	starting.Status.StartTime = nil
	for name, c := range map[string]*cluster{
		"unknown pod": newCluster(t, teamNamespace()), "new pod": newCluster(t, teamNamespace(), starting),
	} {
		w, err := lookup(t, c.sources(f.client(t)), uid1, ctr1)
		if err != nil || !w.PodStartTime.Equal(at(7).Time) || w.Labels["pod-template-hash"] != "5d4" || w.Labels[labelPodName] != "" ||
			len(w.Annotations) != 1 {
			t.Errorf("%s: Lookup = %+v, %v; want start time, hash and one annotation of the sandbox, and no label with the pod name",
				name, w, err)
		}
	}
}

func TestLookupFindsSandboxes(t *testing.T) {
	f := newRuntime(t)
	f.sandboxes[box] = &runtimeapi.PodSandboxStatus{Id: box, CreatedAt: 1,
		Metadata: &runtimeapi.PodSandboxMetadata{Name: "web-0", Namespace: "team", Uid: uid1}}
	c := newCluster(t, teamNamespace(), livePod(uid1, ctr1))
	w, err := lookup(t, c.sources(f.client(t)), uid1, box)
	if err != nil || w.Container != SandboxContainer || !w.Sandbox || w.Pod != "web-0" || w.PodUID != uid1 ||
		w.Image != "" {
		t.Errorf("Lookup = %+v, %v; want the sandbox of web-0, without an image", w, err)
	}
}

func TestUnknownContainerIsUnavailable(t *testing.T) {
	c := newCluster(t, teamNamespace(), livePod(uid1))
	f := newRuntime(t)
	cri := f.client(t)
	for _, l := range []*Sources{c.sources(nil), c.sources(NewCRI(nil)), c.sources(cri), {CRI: cri}} {
		if w, err := lookup(t, l, uid2, ctr2); !errors.Is(err, ErrUnavailable) || w.Verified || w.Pod != "" {
			t.Errorf("Lookup = %+v, %v; want no pod and ErrUnavailable", w, err)
		}
	}
	// The status of the pod does not contain the new container yet.
	w, err := lookup(t, c.sources(cri), uid1, ctr1)
	if !errors.Is(err, ErrUnavailable) || !w.Verified || w.Pod != "web-0" || w.Container != "" || w.Annotations == nil {
		t.Errorf("Lookup = %+v, %v; want the verified pod web-0 with annotations, no container, and ErrUnavailable", w, err)
	}
	f.add(ctr1, "team", "web-0", uid1, "app")
	if w, err = lookup(t, c.sources(cri), uid1, ctr1); err != nil || w.Container != "app" {
		t.Errorf("Lookup = %+v, %v; want the container app from the runtime", w, err)
	}
}

// The labels at the runtime, the cgroup and the API must agree.
func TestP2_ContradictorySourcesAreRejected(t *testing.T) {
	for name, forge := range map[string]func(*fakeRuntime){
		"another pod's UID":  func(f *fakeRuntime) { f.add(ctr1, "team", "web-0", uid2, "app") },
		"another namespace":  func(f *fakeRuntime) { f.add(ctr1, "victim", "web-0", uid1, "app") },
		"another pod's name": func(f *fakeRuntime) { f.add(ctr1, "team", "web-1", uid1, "app") },
		"another container":  func(f *fakeRuntime) { f.add(ctr1, "team", "web-0", uid1, "init") },
		"an invalid name":    func(f *fakeRuntime) { f.add(ctr1, "../victim", "web-0", uid1, "app") },
		"no names":           func(f *fakeRuntime) { f.add(ctr1, "", "", "", "") },
	} {
		f := newRuntime(t)
		forge(f)
		c := newCluster(t, teamNamespace(), livePod(uid1, ctr1))
		w, err := lookup(t, c.sources(f.client(t)), uid1, ctr1)
		if !errors.Is(err, ErrUnidentified) || w.Verified || w.Namespace != "" {
			t.Errorf("%s: Lookup = %+v, %v; want no identity and ErrUnidentified", name, w, err)
		}
	}
}

// mirrorPod returns the mirror pod of a static pod, or a pod that claims to be one.
func mirrorPod(namespace, name, uid string, ids ...string) *corev1.Pod {
	p := livePod(uid, ids...)
	p.Namespace = namespace
	p.Name = name
	p.Annotations[annotationMirror] = hash
	return p
}

func TestK4_StaticPodIsFoundByItsMirrorPod(t *testing.T) {
	f := newRuntime(t)
	f.add(ctr1, "team", "web-0", hash, "app")
	cri := f.client(t)
	for _, p := range []*corev1.Pod{mirrorPod("team", "web-0", uid1), mirrorPod("team", "web-0", uid1, ctr1)} {
		c := newCluster(t, teamNamespace(), p)
		w, err := lookup(t, c.sources(cri), hash, ctr1)
		if err != nil || w.PodUID != uid1 || w.StaticUID != hash || w.Pod != "web-0" || w.Labels["app"] != "web" {
			t.Errorf("Lookup = %+v, %v; want web-0 with the UID and labels of the mirror pod, and the hash as StaticUID",
				w, err)
		}
	}
	c := newCluster(t, teamNamespace(), mirrorPod("team", "web-0", uid1, ctr1))
	if w, err := lookup(t, c.sources(nil), hash, ctr1); err != nil || w.PodUID != uid1 || w.Container != "app" {
		t.Errorf("without the runtime: %+v, %v", w, err)
	}
	// Without a kube-apiserver, the kubelet creates no mirror pod.
	if w, err := lookup(t, newCluster(t, teamNamespace()).sources(cri), hash, ctr1); err != nil || w.PodUID != hash {
		t.Errorf("without a mirror pod: %+v, %v", w, err)
	}
}

// Tenants can create pods with the annotation of a mirror pod, and bind them to the node.
func TestK4_ForgedMirrorPodIsIgnored(t *testing.T) {
	f := newRuntime(t)
	f.add(ctr1, "kube-system", "kube-apiserver-n1", hash, "app")
	c := newCluster(t, teamNamespace(), mirrorPod("team", "web-0", uid1))
	if w, err := lookup(t, c.sources(nil), hash, ctr1); !errors.Is(err, ErrUnavailable) || w.Pod != "" {
		t.Errorf("without the runtime: %+v, %v", w, err)
	}
	w, err := lookup(t, c.sources(f.client(t)), hash, ctr1)
	if err != nil || w.Namespace != "kube-system" || w.Pod != "kube-apiserver-n1" || w.PodUID != hash ||
		w.Labels != nil {
		t.Errorf("Lookup = %+v, %v; want kube-system/kube-apiserver-n1 with the hash as UID, and no labels", w, err)
	}
}

func TestLookupRequestsPodThatTheWatchHasNotReported(t *testing.T) {
	f := newRuntime(t)
	f.add(ctr1, "team", "web-0", uid1, "app")
	cri := f.client(t)
	for _, test := range []struct {
		node, uid string
		sources   []Source
	}{{"n1", uid1, []Source{FromRuntime, FromAPI}}, {"n1", uid2, []Source{FromRuntime}},
		{"n2", uid1, []Source{FromRuntime}}} {
		c := newCluster(t, teamNamespace())
		p := livePod(test.uid)
		p.Spec.NodeName = test.node
		c.PrependReactor("get", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
			return true, p, nil
		})
		w, err := lookup(t, c.sources(cri), uid1, ctr1)
		checkContainer(t, w, err, test.sources...)
	}
	c := newCluster(t, teamNamespace())
	c.PrependReactor("get", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, errors.New("refused")
	})
	if w, err := lookup(t, c.sources(cri), uid1, ctr1); !errors.Is(err, ErrUnavailable) || !w.Verified ||
		w.Container != "app" {
		t.Errorf("Lookup = %+v, %v; want the verified container app and ErrUnavailable", w, err)
	}
}

func TestLookupFindsDeletedPods(t *testing.T) {
	pod := livePod(uid1, ctr1)
	pod.Spec.InitContainers = nil
	c := newCluster(t, teamNamespace(), pod)
	eventually(t, "the namespace is known", func() bool { p := c.cache.byUID(uid1); return p != nil && p.NS != nil })
	must(t, c.CoreV1().Pods("team").Delete(t.Context(), "web-0", metav1.DeleteOptions{}))
	must(t, c.CoreV1().Namespaces().Delete(t.Context(), "team", metav1.DeleteOptions{}))
	c.namespaces.Clear()
	eventually(t, "the pod is deleted", func() bool { return !c.cache.byUID(uid1).Deleted.IsZero() })
	w, err := lookup(t, c.sources(nil), uid1, ctr1)
	checkContainer(t, w, err, FromAPI)
	if w.NamespaceUID != "ns-1" {
		t.Errorf("Lookup = %+v, want the namespace UID ns-1", w)
	}
	// The last container was removed before the status of the pod contained it.
	w, err = lookup(t, c.sources(newRuntime(t).client(t)), uid1, ctr2)
	if err != nil || w.Container != "app" || w.Image != "web:1" || w.NamespaceUID != "ns-1" {
		t.Errorf("Lookup = %+v, %v; want the container app with the image web:1, and the namespace UID ns-1", w, err)
	}
}

// The crashed process is held during the lookup.
func TestLookupEndsWithItsContext(t *testing.T) {
	f := newRuntime(t)
	cri := f.client(t)
	f.hang("ContainerStatus")
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	s := newCluster(t).sources(cri)
	if w, err := s.Lookup(ctx, cgroup.ID{PodUID: uid1, ContainerID: ctr1}, at(1).Time); w.Verified ||
		!errors.Is(err, ErrUnavailable) {
		t.Errorf("Lookup = %+v, %v; want no verified identity and ErrUnavailable", w, err)
	}
}
