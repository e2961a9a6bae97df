// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/storage/contextarchive"
)

const secret = "correct horse battery staple"

func pod() *corev1.Pod {
	env := []corev1.EnvVar{{Name: "TOKEN", Value: secret}, {Name: "EMPTY"},
		{Name: "REF", ValueFrom: &corev1.EnvVarSource{}}}
	return &corev1.Pod{
		Namespace: "team", Name: "web-0", UID: "u1",
		Annotations:   map[string]string{corev1.LastAppliedConfigAnnotation: secret, "mine": "kept"},
		ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "kubectl"}},
		Spec: corev1.PodSpec{
			Containers:          []corev1.Container{{Name: "app", Image: "web:1", Env: env}},
			InitContainers:      []corev1.Container{{Name: "init", Env: slices.Clone(env)}},
			EphemeralContainers: []corev1.EphemeralContainer{{Name: "debug", Env: slices.Clone(env)}},
		},
		Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{Name: "app", RestartCount: 7}}},
	}
}

var (
	crashed = identity.Container{Namespace: "team", Pod: "web-0", PodUID: "u1", Container: "app",
		Labels: map[string]string{"app": "web"}, Verified: true}
	cid = cgroup.ID{PodUID: "u1", ContainerID: strings.Repeat("1a", 32)}
)

type fakeRuntime struct {
	status *runtimeapi.ContainerStatus
	err    error
}

func (f fakeRuntime) Status(context.Context, string) (*runtimeapi.ContainerStatus, error) {
	return f.status, f.err
}

// api returns a client for a kube-apiserver with the given pods.
func api(t *testing.T, pods ...*corev1.Pod) rest.Interface {
	t.Helper()
	codec := scheme.Codecs.LegacyCodec(corev1.SchemeGroupVersion)
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for _, p := range pods {
			if r.URL.Path == "/api/v1/namespaces/"+p.Namespace+"/pods/"+p.Name {
				w.Header().Set("Content-Type", runtime.ContentTypeJSON)
				_ = codec.Encode(p, w) // a client may stop reading
				return
			}
		}
		w.WriteHeader(http.StatusNotFound)
	}))
	server.Start()
	client, err := corev1client.NewForConfig(&rest.Config{Host: server.URL})
	must(t, err)
	return client.RESTClient()
}

// failing is a transport that never reaches a server.
type failing struct{ err error }

func (f failing) RoundTrip(*http.Request) (*http.Response, error) { return nil, f.err }

func gather(t *testing.T, o Options, w identity.Container) (map[string]string, error) {
	t.Helper()
	files, err := New(o).Gather(t.Context(), cid, w)
	got := map[string]string{}
	name := regexp.MustCompile(`^[a-z0-9][a-z0-9._-]*$`)
	for _, f := range files {
		if !name.MatchString(f.Name) || got[f.Name] != "" {
			t.Errorf("a file named %q", f.Name)
		}
		got[f.Name] = string(f.Data)
		if strings.HasSuffix(f.Name, ".json") && !json.Valid(f.Data) {
			t.Errorf("%s = %s, want valid JSON", f.Name, f.Data)
		}
	}
	return got, err
}

func TestGatherReturnsPodContainerAndLog(t *testing.T) {
	l, w := newLogs(t, map[string]string{"0.log": line(1, "hello")})
	got, err := gather(t, Options{
		API: api(t, pod()), Logs: l,
		Runtime: fakeRuntime{status: &runtimeapi.ContainerStatus{Id: cid.ContainerID, ExitCode: 139}},
	}, w)
	if err != nil || !strings.Contains(got[contextarchive.PodFile], `"mine": "kept"`) ||
		!strings.Contains(got[contextarchive.PodFile], `"kind": "Pod"`) ||
		!regexp.MustCompile(`"exitCode": +139`).MatchString(got[contextarchive.ContainerFile]) ||
		!strings.HasSuffix(got[contextarchive.LogFile], "stdout hello\n") {
		t.Errorf("Gather = %v, %v; want the pod with its kind and annotation, the exit code 139 and the log", got, err)
	}
}

func TestP11_EnvironmentValuesAreRedactedByDefault(t *testing.T) {
	client := api(t, pod())
	got, err := gather(t, Options{API: client}, crashed)
	if err != nil || strings.Contains(got[contextarchive.PodFile], secret) || strings.Count(got[contextarchive.PodFile], "TOKEN") != 3 ||
		strings.Count(got[contextarchive.PodFile], "REF") != 3 || strings.Contains(got[contextarchive.PodFile], "kubectl") {
		t.Errorf("pod = %s, %v; want each variable 3 times without its value, and no annotation of kubectl",
			got[contextarchive.PodFile], err)
	}
	got, _ = gather(t, Options{API: client, Cmdline: true}, crashed)
	if strings.Contains(got[contextarchive.PodFile], secret) {
		t.Errorf("pod with Cmdline = %s, want no value of a variable", got[contextarchive.PodFile])
	}
	got, _ = gather(t, Options{API: client, EnvValues: true}, crashed)
	if strings.Count(got[contextarchive.PodFile], secret) != 3 || strings.Contains(got[contextarchive.PodFile], corev1.LastAppliedConfigAnnotation) {
		t.Errorf("pod with EnvValues = %s, want the value 3 times, and no last applied configuration",
			got[contextarchive.PodFile])
	}
}

// A new pod of the same name is ignored.
func TestSummaryReplacesDeletedPod(t *testing.T) {
	other := pod()
	other.UID = "u2"
	other.Annotations["of"] = "the other"
	for _, o := range []Options{{}, {API: api(t)}, {API: api(t, other)}} {
		got, err := gather(t, o, crashed)
		if err != nil || !strings.Contains(got[contextarchive.PodFile], `"gone": true`) ||
			!strings.Contains(got[contextarchive.PodFile], `"app": "web"`) || strings.Contains(got[contextarchive.PodFile], "the other") {
			t.Errorf("pod = %s, %v; want a summary with gone and the labels, and nothing of the other pod",
				got[contextarchive.PodFile], err)
		}
	}
}

func TestSummaryOmitsForeignNamespaceLabels(t *testing.T) {
	c := crashed
	c.NamespaceLabels = map[string]string{identity.AnnotationPrefix + "capture": "enabled", "cost-center": secret}
	got, err := gather(t, Options{}, c)
	if err != nil || strings.Contains(got[contextarchive.PodFile], secret) || !strings.Contains(got[contextarchive.PodFile], identity.AnnotationPrefix) {
		t.Errorf("pod = %s, %v; want only those labels of the namespace that begin with AnnotationPrefix",
			got[contextarchive.PodFile], err)
	}
	if len(c.NamespaceLabels) != 2 {
		t.Errorf("Gather has changed the labels to %v", c.NamespaceLabels)
	}
}

func TestContainerStatusComesFromThePodWithoutRuntime(t *testing.T) {
	client := api(t, pod())
	for _, r := range []Runtime{nil, fakeRuntime{err: identity.ErrNoContainer},
		fakeRuntime{err: identity.ErrNoRuntime}} {
		got, err := gather(t, Options{API: client, Runtime: r}, crashed)
		if err != nil || !strings.Contains(got[contextarchive.ContainerFile], `"restartCount": 7`) {
			t.Errorf("Gather = %v, %v; want the container status of the pod, with 7 restarts", got, err)
		}
	}
}

func TestGatherReturnsOtherFilesAfterAFailure(t *testing.T) {
	down := errors.New("connection refused")
	client, err := corev1client.NewForConfig(&rest.Config{Host: "http://localhost", Transport: failing{down}})
	must(t, err)
	l, w := newLogs(t, map[string]string{"0.log": line(1, "hello")})
	got, err := gather(t, Options{API: client.RESTClient(), Runtime: fakeRuntime{err: down}, Logs: l}, w)
	if !errors.Is(err, down) || len(got) != 2 || got[contextarchive.LogFile] == "" || got[contextarchive.PodFile] == "" {
		t.Errorf("Gather = %v, %v; want only the log and the pod, and the error %v",
			slices.Sorted(maps.Keys(got)), err, down)
	}
}

// If a pod is too large, the summary contains only its identity.
func TestSummaryReplacesLargePod(t *testing.T) {
	many := pod()
	long := pod()
	words := pod()
	many.Spec.Containers[0].Env = slices.Repeat([]corev1.EnvVar{{Name: "A"}}, 100_000)
	long.Annotations["big"] = strings.Repeat("x", maxObject)
	words.Spec.Containers[0].Args = slices.Repeat([]string{"a"},
		(maxObject-4096)/4) // as indented JSON, each takes 36 bytes
	for name, p := range map[string]*corev1.Pod{"100,000 environment variables": many, "a long annotation": long,
		"short arguments": words} {
		client := api(t, p)
		got, err := gather(t, Options{API: client}, crashed)
		if (err == nil) != (p == words) || !strings.Contains(got[contextarchive.PodFile], `"tooLarge": true`) ||
			!strings.Contains(got[contextarchive.PodFile], `"app": "web"`) || len(got[contextarchive.PodFile]) > 4096 {
			t.Errorf("%s: %d bytes: %.400s, %v", name, len(got[contextarchive.PodFile]), got[contextarchive.PodFile], err)
		}
	}
}

// slowRuntime responds when the test allows it.
type slowRuntime struct {
	requests atomic.Int32
	next     chan struct{}
}

func (r *slowRuntime) Status(context.Context, string) (*runtimeapi.ContainerStatus, error) {
	r.requests.Add(1)
	<-r.next
	return &runtimeapi.ContainerStatus{Id: cid.ContainerID}, nil
}

// A collection may need several times the size of a pod in memory.
func TestGatherCollectsOneContextAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &slowRuntime{next: make(chan struct{})}
		g := New(Options{Runtime: r})
		for range 3 {
			go func() {
				if files, err := g.Gather(t.Context(), cid, crashed); err != nil || len(files) != 2 {
					t.Errorf("%d files, %v", len(files), err)
				}
			}()
		}
		for n := range int32(3) {
			synctest.Wait()
			if started := r.requests.Load(); started != n+1 {
				t.Errorf("%d collections have started, %d have ended", started, n)
			}
			if n == 0 { // waiting ends with the context
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				if _, err := g.Gather(ctx, cid, crashed); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("Gather = %v, want DeadlineExceeded", err)
				}
			}
			r.next <- struct{}{}
		}
		synctest.Wait()
	})
}

// line returns a line of a log in the format of the CRI.
func line(i int, text string) string {
	return fmt.Sprintf("2026-01-02T03:04:05.%09dZ stdout F %s\n", i, text)
}

func TestCommandsAreRedactedByDefault(t *testing.T) {
	p := pod()
	const secret = "hunter2"
	words := func() []string { return []string{"run", "--password=" + secret} }
	probe := &corev1.Probe{Exec: &corev1.ExecAction{Command: words()}}
	hook := &corev1.LifecycleHandler{HTTPGet: &corev1.HTTPGetAction{Path: "/",
		HTTPHeaders: []corev1.HTTPHeader{{Name: "Authorization", Value: secret}}}}
	for _, list := range [][]corev1.Container{p.Spec.InitContainers, p.Spec.Containers} {
		for i := range list {
			list[i].Command = words()
			list[i].Args = words()
			list[i].LivenessProbe = probe
			list[i].ReadinessProbe = probe
			list[i].StartupProbe = probe
			list[i].Lifecycle = &corev1.Lifecycle{PostStart: hook, PreStop: hook}
		}
	}
	p.Spec.EphemeralContainers[0].Args = words()
	client := api(t, p)
	if got, _ := gather(t, Options{API: client}, crashed); strings.Contains(got[contextarchive.PodFile], secret) ||
		!strings.Contains(got[contextarchive.PodFile], "Authorization") {
		t.Errorf("pod = %s, want the name of the header Authorization, but no secret", got[contextarchive.PodFile])
	}
	if got, _ := gather(t, Options{API: client, EnvValues: true}, crashed); strings.Contains(got[contextarchive.PodFile], secret) {
		t.Errorf("pod with EnvValues = %s, want no secret of a command", got[contextarchive.PodFile])
	}
	if got, _ := gather(t, Options{API: client, Cmdline: true}, crashed); !strings.Contains(got[contextarchive.PodFile], secret) {
		t.Errorf("pod with Cmdline = %s, want the commands with the secret", got[contextarchive.PodFile])
	}
}
