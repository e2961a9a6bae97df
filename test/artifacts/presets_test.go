// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/diff"
)

func TestPresets(t *testing.T) {
	presets, err := filepath.Glob("helm/presets/*.yaml")
	if err != nil || len(presets) == 0 {
		t.Fatalf("no presets: %v", err)
	}
	for _, preset := range presets {
		t.Run(filepath.Base(preset), func(t *testing.T) {
			t.Parallel() // it mostly waits for Helm
			all := render(t, "--values="+preset, "--set="+quickStart)
			checkFlags(t, all)
			spec := pod(t, all, "nodehandler").Spec
			want := filepath.Base(preset) == "docker.yaml" // the socket of cri-dockerd is directly in /run
			if got := mounts(&spec, &spec.Containers[0]); slices.Contains(got, "/run /host/run ro") != want {
				t.Errorf("the mounts are %q; want all of /run: %t", got, want)
			}
			checkRestricted(t, pod(t, all, "apiserver"))
			checkRestricted(t, pod(t, all, "gc"))
			checkRestricted(t, get[*appsv1.StatefulSet](t, all, "coredump-quick-start").Spec.Template)
			for _, job := range list[*batchv1.Job](all) {
				checkRestricted(t, job.Spec.Template)
			}
		})
	}
}

// Users of kustomize and Helm get the same objects.
func TestComponentsCorrespondToValues(t *testing.T) {
	irsa := ""
	for _, p := range programs {
		irsa += p + `.serviceAccount.annotations.eks\.amazonaws\.com/role-arn=arn:aws:iam::111122223333:role/coredump-` + p + ","
	}
	const file = "capture.mode=file,nodehandler.extraArgs={--capture-exits,--store-modules,--capture-exits=false,--store-modules=false}"
	tested := map[string]bool{}
	for components, values := range map[string]string{
		"":                             "",
		"capture-socket":               "capture.mode=socket",
		"capture-file":                 file,
		"capture-file node-setup":      file + ",capture.nodeSetup=true",
		"cri-o":                        "capture.runtimeSocket=/run/crio/crio.sock",
		"cri-dockerd":                  "capture.runtimeSocket=/run/cri-dockerd.sock",
		"docker-logs":                  "capture.dockerLogs=/var/lib/docker/containers",
		"private-mounts":               "capture.mountPropagation=false",
		"capture-file private-mounts":  file + ",capture.mountPropagation=false",
		"collect-volumes":              "capture.collectVolumes=true",
		"capture-file collect-volumes": file + ",capture.collectVolumes=true",
		"collect-volumes capture-file": file + ",capture.collectVolumes=true",
		"selinux":                      "nodehandler.seLinuxOptions.type=spc_t",
		"suid-dumpable":                "nodehandler.extraArgs={--suid-dumpable=2}",
		"exit-logs":                    "capture.exitLogs=true",
		"no-exits":                     "capture.exits=false,nodehandler.extraArgs={--capture-exits,--capture-exits=false}",
		"notify":                       "notify.alertmanagers={http://alertmanager.invalid:9093}",
		"file-store":                   "store.url=file:///store,store.existingClaim=coredump-store",
		"irsa":                         strings.TrimSuffix(irsa, ","),
	} {
		names := strings.Fields(components)
		for _, name := range names {
			tested[name] = true
		}
		t.Run(components, func(t *testing.T) {
			t.Parallel() // it mostly waits for Helm and kustomize
			got := canonical(t, render(t, "--set="+values, "--set=tls.certManager=true,tls.existingSecret=", "--no-hooks", "--kube-version="+oldest))
			built := build(t, "overlays/cert-manager", names...)
			if config := get[*corev1.ConfigMap](t, built, "coredump").Data; config["COREDUMP_STORE"] == "" {
				config["COREDUMP_STORE"] = "s3://coredumps" // as in render
			}
			want := canonical(t, built)
			delete(want, "Namespace "+namespace)
			maps.DeleteFunc(got, func(name string, _ any) bool { return strings.HasSuffix(name, " coredump-test") })
			if d := diff.Diff(want, got); d != "" {
				t.Errorf("kustomize (-) and Helm (+) differ:\n%s", d)
			}
		})
	}
	dirs, err := os.ReadDir("components")
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range dirs {
		if !tested[dir.Name()] {
			t.Errorf("the component %s is not tested", dir.Name())
		}
	}
}

// canonical returns the contents of all objects by kind and name, without the differences between
// kustomize and Helm: the order of lists, and how a changed ConfigMap replaces the pods.
func canonical(t *testing.T, all objects) map[string]any {
	t.Helper()
	contents := map[string]any{}
	for _, obj := range all {
		data, err := json.Marshal(obj)
		if err != nil {
			t.Fatal(err)
		}
		var content map[string]any
		data = kustomizeHash.ReplaceAll(emptyPolicy.ReplaceAll(data, []byte(`namespaces: {}\n"`)), []byte(`"`))
		if err := json.Unmarshal(data, &content); err != nil {
			t.Fatal(err)
		}
		name, _ := content["metadata"].(map[string]any)["name"].(string)
		contents[obj.GetObjectKind().GroupVersionKind().Kind+" "+name] = simplify(content)
	}
	return contents
}

// simplify sorts all lists in a JSON value, and removes the checksums that replace pods, and empty
// maps.
func simplify(value any) any {
	switch v := value.(type) {
	case map[string]any:
		delete(v, "checksum/config")
		delete(v, "checksum/service-account")
		for key, element := range v {
			v[key] = simplify(element)
			if capabilities, ok := v[key].([]any); ok && key == "add" { // see the component collect-volumes
				v[key] = slices.Compact(capabilities)
			}
			if m, ok := v[key].(map[string]any); ok && len(m) == 0 {
				delete(v, key)
			}
		}
	case []any:
		for i := range v {
			v[i] = simplify(v[i])
		}
		slices.SortFunc(v, func(a, b any) int {
			x, _ := json.Marshal(a)
			y, _ := json.Marshal(b)
			return bytes.Compare(x, y)
		})
	}
	return value
}
