// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump"
)

const annotationDefaultContainer = "kubectl.kubernetes.io/default-container"

func TestAnnotationMustNameAnEmptyDirThatAContainerWrites(t *testing.T) {
	for _, test := range []struct{ volume, defaultContainer, want string }{
		{"dumps", "", "proxy app init"},
		{"dumps", "app", "app proxy init"},
		{"dumps", "reader", "proxy app init"},
		{"../kubernetes.io~secret/token", "", "the pod has no volume"},
		{"", "", "the pod has no volume"},
		{"token", "", `the volume "token" is not an emptyDir`},
		{"parts", "", "no container can write"},
	} {
		p := newPod("1", at(0))
		p.Annotations = map[string]string{coredump.CollectVolumeAnnotation: test.volume, annotationDefaultContainer: test.defaultContainer}
		emptyDir := corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}
		p.Spec.Volumes = []corev1.Volume{{Name: "dumps", VolumeSource: emptyDir}, {Name: "parts", VolumeSource: emptyDir}, {Name: "token"}}
		mounts := []corev1.VolumeMount{{Name: "dumps"}, {Name: "parts", SubPath: "a"}, {Name: "token"}}
		p.Spec.InitContainers[0].VolumeMounts = mounts
		p.Spec.Containers = []corev1.Container{
			{Name: "reader", VolumeMounts: []corev1.VolumeMount{{Name: "dumps", ReadOnly: true}}},
			{Name: "proxy", VolumeMounts: mounts},
			{Name: "app", VolumeMounts: mounts},
		}
		v := collectedVolumeOf(p)
		if got := problems(v) + strings.Join(v.Writers, " "); !strings.HasPrefix(got, test.want) || (v.Volume == "") == (v.Invalid == nil) {
			t.Errorf("the result for the volume %q is %+v, want %q", test.volume, v, test.want)
		}
	}
}

func TestVolumeIsSharedIfTwoContainersCanWriteAtOnce(t *testing.T) {
	mounts := []corev1.VolumeMount{{Name: "dumps"}}
	always := corev1.ContainerRestartPolicyAlways
	debugger := corev1.EphemeralContainer{Name: "other", VolumeMounts: mounts}
	for name, test := range map[string]struct {
		others corev1.PodSpec
		want   bool
	}{
		"init container":      {corev1.PodSpec{InitContainers: []corev1.Container{{Name: "other", VolumeMounts: mounts}}}, false},
		"reader":              {corev1.PodSpec{Containers: []corev1.Container{{Name: "other", VolumeMounts: []corev1.VolumeMount{{Name: "dumps", ReadOnly: true}}}}}, false},
		"second container":    {corev1.PodSpec{Containers: []corev1.Container{{Name: "other", VolumeMounts: mounts}}}, true},
		"sidecar":             {corev1.PodSpec{InitContainers: []corev1.Container{{Name: "other", VolumeMounts: mounts, RestartPolicy: &always}}}, true},
		"ephemeral container": {corev1.PodSpec{EphemeralContainers: []corev1.EphemeralContainer{debugger}}, true},
	} {
		p := newPod("1", at(0))
		p.Annotations = map[string]string{coredump.CollectVolumeAnnotation: "dumps"}
		p.Spec = test.others
		p.Spec.Containers = append(p.Spec.Containers, corev1.Container{Name: "app", VolumeMounts: mounts})
		p.Spec.Volumes = []corev1.Volume{{Name: "dumps", EmptyDir: &corev1.EmptyDirVolumeSource{}}}
		if got := collectedVolumeOf(p); got.Shared != test.want {
			t.Errorf("with a %s, the result is %+v, want shared: %t", name, got, test.want)
		}
	}
}

func problems(v *collectedVolume) (text string) {
	for _, s := range v.Invalid {
		text += s.Problem
	}
	return text
}

// chartPod returns a pod that mounts the parts of one emptyDir, as the charts of Bitnami do.
func chartPod(annotations map[string]string) *corev1.Pod {
	p := newPod("1", at(0))
	p.Annotations = annotations
	emptyDir := corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}
	p.Spec.Volumes = []corev1.Volume{{Name: "empty-dir", VolumeSource: emptyDir}, {Name: "dumps", VolumeSource: emptyDir}, {Name: "token"}}
	p.Spec.InitContainers[0].VolumeMounts = []corev1.VolumeMount{{Name: "empty-dir", MountPath: "/emptydir"}}
	p.Spec.Containers = []corev1.Container{
		{Name: "reader", VolumeMounts: []corev1.VolumeMount{{Name: "dumps", MountPath: "/dumps", ReadOnly: true}, {Name: "dumps", MountPath: "/read", ReadOnly: true}}},
		{Name: "app", VolumeMounts: []corev1.VolumeMount{
			{Name: "token", MountPath: "/dumps/token"},
			{Name: "token", MountPath: "/data"},
			{Name: "dumps", MountPath: "/dumps/"},
			{Name: "empty-dir", MountPath: "/dumps/inner", SubPath: "inner/"},
			{Name: "empty-dir", MountPath: "/tmp", SubPath: "tmp-dir"},
			{Name: "empty-dir", MountPath: "/named", SubPathExpr: "$(POD)"},
		}},
		{Name: "metrics", VolumeMounts: []corev1.VolumeMount{
			{Name: "empty-dir", MountPath: "/tmp", SubPath: "metrics"}, {Name: "empty-dir", MountPath: "/data", SubPath: "metrics"},
		}},
	}
	return p
}

func TestPathIsLookedUpInTheMountsOfTheContainers(t *testing.T) {
	const invalid = "must be a path of at most 1024 bytes without . and .."
	for _, test := range []struct{ path, defaultContainer, want string }{
		{"/tmp", "", "empty-dir tmp-dir [app init] false"},
		{"/tmp", "metrics", "empty-dir metrics [metrics init] true"}, // the subPathExpr of app can be that directory
		{"/tmp", "reader", "empty-dir tmp-dir [app init] false"},
		{"//tmp//heap/", "", "empty-dir tmp-dir/heap [app init] false"},
		{"/dumps", "", "dumps . [app] false"},
		{"/dumps/tokens", "", "dumps tokens [app] false"},
		{"/dumps/inner/a", "", "empty-dir inner/a [app init] false"},
		{"/dumps/token/a", "app", `volume token of container app, which is not an emptyDir: mount an emptyDir there`},
		{"/read", "", "readOnly: mount it writable"},
		{"/named/a", "", "subPathExpr: use subPath"},
		{"/tmpfiles", "", `"/tmpfiles" is not in a volume of any container: mount an emptyDir there`},
		{"/", "", "is not in a volume"},
		{"/tmp/../../kubernetes.io~secret/token", "", invalid},
		{"/tmp/a/..", "", invalid},
		{"/tmp/./a", "", invalid},
		{"/tmp/a\x00", "", invalid},
		{"/tmp/" + strings.Repeat("a/", 600), "", invalid},
		{"tmp/heap", "", "or an absolute path"},
	} {
		v := collectedVolumeOf(chartPod(map[string]string{coredump.CollectVolumeAnnotation: test.path, annotationDefaultContainer: test.defaultContainer}))
		got := cmp.Or(problems(v), fmt.Sprintf("%s %s %v %t", v.Volume, v.Dir, v.Writers, v.Shared))
		if !strings.Contains(got, test.want) || (v.Volume == "") == (v.Invalid == nil) {
			t.Errorf("the result for %.50q with the default container %q is %+v, want %q", test.path, test.defaultContainer, v, test.want)
		}
	}
}

func FuzzPathStaysInItsVolume(f *testing.F) {
	for _, value := range []string{"/tmp/a", "/tmp/..", "/dumps//inner/", "dumps"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		v := collectedVolumeOf(chartPod(map[string]string{coredump.CollectVolumeAnnotation: value}))
		if v.Volume == "token" || v.Volume != "" && !filepath.IsLocal(v.Dir) {
			t.Errorf("the result for %q is %+v, want a directory in an emptyDir", value, v)
		}
	})
}

func TestSettingsThatCollectNothingAreReported(t *testing.T) {
	const volume, files = coredump.CollectVolumeAnnotation, coredump.CollectFilesAnnotation
	type settings = map[string]string
	for _, test := range []struct {
		annotations, labels settings
		want                string
	}{
		{nil, settings{volume: "dumps"}, "must be an annotation"},
		{settings{volume: "dumps"}, settings{files: "a"}, "must be an annotation"},
		{settings{volume + "s": "dumps"}, nil, "must be the annotation " + volume},
		{settings{volume: "dumps", strings.TrimSuffix(files, "s"): "a"}, nil, "must be the annotation " + files},
		{settings{files: "hs_err_*"}, nil, "also needs the annotation " + volume},
		{settings{volume: "dumps", files: "**"}, nil, "not only *"},
		{settings{volume: "dumps", files: "a b"}, nil, "such as hs_err_* with commas"},
		{settings{volume: "dumps", files: strings.Repeat("a,", 65)}, nil, "at most 64 names"},
		{settings{volume: "dumps", files: "/dumps/a"}, nil, "without a directory"},
		{settings{volume: "dumps", files: "hs_err_pid%p.log"}, nil, "probably matches nothing"},
		{settings{volume: "dumps", files: "a["}, nil, "probably matches nothing"},
		{settings{volume: "dumps", files: "?*"}, nil, "not only *"},
		{settings{volume: "dumps", files: "a;b"}, nil, "probably matches nothing"},
		{settings{volume: "/emptydir"}, nil, "only the init container init has"},
		{settings{volume: "/data"}, nil, "collects only for container metrics, because \"/data\" is in the volume token of container app"},
		{settings{volume: "empty-dir"}, nil, "only an init container can write directly"},
	} {
		p := chartPod(test.annotations)
		p.Labels = test.labels
		if v := collectedVolumeOf(p); v == nil || len(v.Invalid) != 1 || !strings.Contains(problems(v), test.want) {
			t.Errorf("with the annotations %v and the labels %v, the result is %+v; want one problem with %q", test.annotations, test.labels, v, test.want)
		}
	}
	if v := collectedVolumeOf(chartPod(settings{volume: "/tmp", files: "[hH]s_err*, a?"})); len(v.Invalid) > 0 {
		t.Errorf("valid patterns have the problems %v, want none", v.Invalid)
	}
	if v := collectedVolumeOf(chartPod(nil)); v != nil {
		t.Errorf("the result for a pod without settings is %+v, want nil", v)
	}
}

func TestRiskyPatternsApplyWithAWarning(t *testing.T) {
	for patterns, want := range map[string]string{
		"a,*.*": `"*.*" stores and removes even`, "*.???": "stores and removes even", "*.log,!app.log": `"!app.log" excludes nothing`,
		"*.log.*,a!": "",
	} {
		v := collectedVolumeOf(chartPod(map[string]string{coredump.CollectVolumeAnnotation: "/tmp", coredump.CollectFilesAnnotation: patterns}))
		if got := problems(v); strings.Join(v.Files, ",") != patterns || !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("the result for %q is %+v, want all patterns and the warning %q", patterns, v, want)
		}
	}
}

func TestUnlikelyDirectoryIsCollectedWithAWarning(t *testing.T) {
	for value, want := range map[string]struct{ dir, warning string }{
		"/dumps/ ":               {".", ""},
		" dumps\n":               {".", ""},
		"/dumps/v1.2/core":       {"v1.2/core", ""},
		"/dumps/mounted.dump/a":  {"a", ""},
		"/dumps/*":               {"*", "write /dumps"},
		"/dumps/*.hprof":         {"*.hprof", "write /dumps"},
		"/dumps/heap.hprof\n":    {"heap.hprof", "write /dumps"},
		"/dumps/a/heap.hprof.gz": {"a/heap.hprof.gz", "write /dumps/a"},
		"/dumps/%p/":             {"%p", "write /dumps"},
		"/dumps/$(POD)/a/*":      {"$(POD)/a/*", "write /dumps"},
		"/unmounted/*.hprof":     {"", "write /unmounted"},
	} {
		p := chartPod(map[string]string{coredump.CollectVolumeAnnotation: value})
		app := &p.Spec.Containers[1]
		app.VolumeMounts = append(app.VolumeMounts, corev1.VolumeMount{Name: "dumps", MountPath: "/dumps/mounted.dump"})
		v := collectedVolumeOf(p)
		if warning, _, _ := strings.Cut(problems(v), " instead"); v.Dir != want.dir || warning != want.warning {
			t.Errorf("the result for %q is %+v, want %+v", value, v, want)
		}
	}
}
