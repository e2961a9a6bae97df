// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"encoding/json"
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/fake"
)

func TestDirectoryIsUnusedOnlyWithoutAPodThatCanMountIt(t *testing.T) {
	neighbor := func(hostPath, subPath string, changes ...func(*corev1.Pod)) *pod {
		p := newPod("other", at(0))
		p.Name = "other"
		p.Spec.Volumes = []corev1.Volume{{Name: "v", HostPath: &corev1.HostPathVolumeSource{Path: hostPath}}}
		p.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "v", SubPathExpr: subPath}}
		field := func(path string) *corev1.EnvVarSource {
			return &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: path}}
		}
		p.Spec.Containers[0].Env = []corev1.EnvVar{
			{Name: "NS", ValueFrom: field("metadata.namespace")}, {Name: "POD", ValueFrom: field("metadata.name")}, {Name: "APP", Value: "web-0"},
			{Name: "UID", ValueFrom: field("metadata.uid")},
		}
		for _, change := range changes {
			change(p)
		}
		return convertPod(p)
	}
	own := func(p *corev1.Pod) { p.UID = "own" }
	readOnly := func(p *corev1.Pod) { p.Spec.Containers[0].VolumeMounts[0].ReadOnly = true }
	failed := func(p *corev1.Pod) { p.Status.Phase = corev1.PodFailed }
	claim := func(namespace, target string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Namespace = namespace
			p.Spec.Volumes[0].VolumeSource = corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{}}
			p.Spec.Containers[0].VolumeMounts[0].MountPath = target
		}
	}
	forCores := claim("team", "/var/coredump/")
	deleted := func(ago time.Duration, running bool) *pod {
		return &pod{Namespace: "team", Name: "web-0", Deleted: time.Now().Add(-ago), Containers: []container{{Running: running}}}
	}
	for name, test := range map[string]struct {
		known           *pod
		inAPI, unsynced bool
		want, wantErr   bool
	}{
		"forgotten pod":              {want: true},
		"deleted pod":                {known: deleted(time.Hour, false), want: true},
		"documented mount":           {known: neighbor("/var/coredump", "$(NS)/$(POD)/app"), want: true},
		"mount of the node handler":  {known: neighbor("/var/coredump", "", own), want: true},
		"reader of the directory":    {known: neighbor("/var/coredump", "", readOnly), want: true},
		"finished writer":            {known: neighbor("/var/coredump", "", failed), want: true},
		"writer of the directory":    {known: neighbor("/var/coredump/", ""), wantErr: true},
		"directory as a subPath":     {known: neighbor("/var", "coredump"), wantErr: true},
		"unknown path elsewhere":     {known: neighbor("/var/log", "$(OTHER)"), want: true},
		"UID of the pod":             {known: neighbor("/var/coredump", "$(UID)"), want: true},
		"pods are not listed":        {unsynced: true},
		"running pod":                {known: convertPod(newPod("1", at(0)))},
		"just deleted":               {known: deleted(0, false)},
		"deleted by force":           {known: deleted(time.Hour, true)},
		"recreated before the watch": {known: deleted(time.Hour, false), inAPI: true},
		"fixed subPath":              {known: neighbor("/var/coredump", "team/web-0/app")},
		"fixed hostPath":             {known: neighbor("/mnt/cores/team/web-0/", "")},
		"name in a variable":         {known: neighbor("/var/coredump", "$(NS)/$(APP)/app")},
		"name from a ConfigMap":      {known: neighbor("/var/coredump", "$(NS)/$(OTHER)/app")},
		"unknown namespace":          {known: neighbor("/var/coredump", "$(OTHER)"), wantErr: true},
		"mount of the namespace":     {known: neighbor("/var/coredump", "$(NS)")},

		"documented claim":            {known: neighbor("", "$(POD)/app", forCores), want: true},
		"claim with a fixed subPath":  {known: neighbor("", "web-0/app", forCores)},
		"claim with an unknown name":  {known: neighbor("", "$(OTHER)/app", forCores)},
		"claim with a partial name":   {known: neighbor("", "web-$(OTHER)/app", forCores)},
		"claim with another prefix":   {known: neighbor("", "db-$(OTHER)/app", forCores), want: true},
		"claim of the dump directory": {known: neighbor("", "team/web-0/app", claim("shop", "/var/coredump"))},
		"claim of another namespace":  {known: neighbor("", "$(OTHER)/app", claim("shop", "/var/coredump")), want: true},
		"whole claim for cores":       {known: neighbor("", "", forCores)},
		"whole claim of a database":   {known: neighbor("", "", claim("team", "/var/lib/db")), want: true},
	} {
		api := fake.NewSimpleClientset()
		if test.inAPI {
			must(t, api.Tracker().Add(newPod("2", at(0))))
		}
		s := Sources{Kubernetes: NewKubernetes(api.CoreV1(), "n1", KubernetesOptions{}), OwnPod: "own"}
		s.Kubernetes.cache.synced = !test.unsynced
		if test.known != nil {
			s.Kubernetes.cache.put(test.known)
		}
		if got, err := s.DirectoryUnused(t.Context(), "/var/coredump", "team", "web-0"); (err != nil) != test.wantErr || got != test.want {
			t.Errorf("%s: DirectoryUnused = %t, %v; want %t, with an error: %t", name, got, err, test.want, test.wantErr)
		}
		if got, _ := s.DirectoryUnused(t.Context(), "/var/coredump", "team", "static-n1"); got {
			t.Errorf("%s: DirectoryUnused = true, want false for the name of a static pod", name)
		}
	}
}

func TestNodeAnswersAboutItsPodsWithoutARequest(t *testing.T) {
	api := fake.NewSimpleClientset()
	s := Sources{Kubernetes: NewKubernetes(api.CoreV1(), "n1", KubernetesOptions{})}
	expect := func(namespace string, wantHas, wantKnown bool) {
		t.Helper()
		if has, known := s.HasPods(namespace); has != wantHas || known != wantKnown {
			t.Errorf("HasPods(%s) = %t, %t; want %t, %t", namespace, has, known, wantHas, wantKnown)
		}
	}
	s.Kubernetes.cache.put(convertPod(newPod("1", at(10))))
	s.Kubernetes.cache.put(&pod{UID: "2", Namespace: "former", Name: "web-0", Deleted: time.Now().Add(-time.Hour)})
	expect("team", true, true)
	expect("backup", false, false)
	s.Kubernetes.cache.synced = true
	expect("backup", false, true)
	expect("former", false, true)

	if c, ok := s.KnownContainer("team", "web-0", "app", at(20).Time); !ok || c.PodUID != "1" || c.Container != "app" {
		t.Errorf("KnownContainer = %+v, %t; want the container app of the pod 1", c, ok)
	}
	if c, ok := s.KnownContainer("team", "web-0", "app", at(0).Time); ok {
		t.Errorf("KnownContainer for a time before the pod = %+v, want none", c)
	}
	if requests := api.Actions(); len(requests) > 0 {
		t.Errorf("the node has sent %v, want no request", requests)
	}
}

func TestOnlyAClaimAtTheDumpDirectoryClaimsCores(t *testing.T) {
	const dir = "/var/coredump"
	claim := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "coredump"}}
	for name, c := range map[string]struct {
		source corev1.VolumeSource
		mount  corev1.VolumeMount
		want   bool
	}{
		"whole claim":      {claim, corev1.VolumeMount{MountPath: dir + "/"}, true},
		"subPath":          {claim, corev1.VolumeMount{MountPath: dir, SubPath: "$(POD)/app"}, true},
		"unknown variable": {claim, corev1.VolumeMount{MountPath: dir, SubPathExpr: "$(OTHER)"}, true},
		"another path":     {claim, corev1.VolumeMount{MountPath: "/data"}, false},
		"hostPath":         {corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: dir}}, corev1.VolumeMount{MountPath: dir}, false},
	} {
		p := newPod("1", at(10))
		p.Spec.Volumes = []corev1.Volume{{Name: "dumps", VolumeSource: c.source}}
		c.mount.Name = "dumps"
		p.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{c.mount}
		start := func() *Kubernetes {
			return NewKubernetes(fake.NewSimpleClientset().CoreV1(), "n1", KubernetesOptions{DumpDir: dir + "/"})
		}
		k := start()
		s := Sources{Kubernetes: k}
		if claims, known := s.ClaimsCores("team"); claims || known {
			t.Errorf("%s: before the list of pods, ClaimsCores = %t, %t; want it unknown", name, claims, known)
		}
		must(t, k.cache.Replace([]any{p}, ""))
		saved, err := k.cache.encode()
		must(t, err)
		var file podFile
		restarted := start()
		must(t, errors.Join(json.Unmarshal(saved, &file), restarted.cache.restore(file)))
		must(t, restarted.cache.Replace(nil, "")) // the pod was deleted meanwhile
		for _, k := range []*Kubernetes{k, restarted} {
			s := Sources{Kubernetes: k}
			claims, known := s.ClaimsCores("team")
			if other, _ := s.ClaimsCores("pay"); claims != c.want || !known || other {
				t.Errorf("%s: ClaimsCores = %t, %t, and %t for another namespace; want %t only for the pod's", name, claims, known, other, c.want)
			}
		}
	}
}
