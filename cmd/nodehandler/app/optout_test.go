// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/corefile/corefiletest"
)

// serveOptOuts serves the namespace shop, and bank, lab and typo, which have opted out. The pod
// shop/keys has opted out too. bank/ignored and lab/opts-in have opted in, which only lab
// allows.
func serveOptOuts(t *testing.T) (kubeconfig string) {
	t.Helper()
	setting := func(value string) string { return fmt.Sprintf(`{"coredump.example.io/capture": %q}`, value) }
	objects := map[string]string{}
	for name, labels := range map[string]string{"shop": "{}", "bank": setting("disabled"), "lab": setting("annotated-pods"), "typo": setting("opt-in")} {
		objects["/api/v1/namespaces/"+name] = fmt.Sprintf(
			`{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": %[1]q, "uid": %[1]q, "labels": %s}}`, name, labels)
	}
	var pods []string
	for path, annotations := range map[string]string{"shop/keys": setting("No"), "bank/ignored": setting("enabled"), "lab/opts-in": setting("enabled")} {
		namespace, name, _ := strings.Cut(path, "/")
		pod := fmt.Sprintf(`{"apiVersion": "v1", "kind": "Pod", "spec": {"nodeName": "n1"},
			"metadata": {"namespace": %q, "name": %[2]q, "uid": %[2]q, "annotations": %s}}`, namespace, name, annotations)
		objects["/api/v1/namespaces/"+namespace+"/pods/"+name] = pod
		pods = append(pods, pod)
	}
	objects["/api/v1/pods"] = fmt.Sprintf(
		`{"apiVersion": "v1", "kind": "PodList", "metadata": {"resourceVersion": "1"}, "items": [%s]}`, strings.Join(pods, ","))
	return serveObjects(t, objects, "CoreDumpCaptured", "CoreDumpInvalidSetting")
}

func TestFilesOfOptedOutPodsAreRemoved(t *testing.T) {
	t.Parallel()
	core := corefiletest.Core(5000, 1)
	want := []string{"cart 5000", "gone 5000", "opts-in 5000"}
	for _, flag := range []string{"--capture-default=enabled", "--capture-default=disabled"} {
		t.Run(flag, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			files := map[string][]byte{
				"shop/cart/app/core.1": core, "gone/gone/app/core.1": core, "lab/opts-in/app/core.1": core,
				"bank/ignored/app/core.1": core, "lab/other/app/core.1": core,
				"shop/keys/app/core.1": core, "bank/ledger/app/core.1": core, "typo/web/app/core.1": core,
				"bank/jvm/app/java.hprof": []byte("JAVA PROFILE 1.0.2\x00\x00\x00\x00\x08" + strings.Repeat("\x00", 100)),
				"bank/ledger/app/notes":   []byte("not a dump"),
			}
			for name, content := range files {
				must(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o700))
				must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
			}
			store := "file://" + t.TempDir()
			h := startWithDefaultNames(t, nil, "--store="+store, "--kubernetes=required", "--kubeconfig="+serveOptOuts(t),
				"--upload-heap-dumps", "--settle=1s", flag, dir)
			h.eventually(t, "only the file that is not a dump remains", func() bool {
				left, _ := filepath.Glob(filepath.Join(dir, "[a-z]*/*/*/*"))
				return slices.Equal(left, []string{filepath.Join(dir, "bank/ledger/app/notes")})
			})
			if got := uploaded(t, store); !slices.Equal(got, want) {
				t.Errorf("the store has %q, want %q", got, want)
			}
			h.eventually(t, "each removal is logged, and so are the invalid value and the ignored one", func() bool {
				removals := strings.Count(h.output(), "Removed dump without an upload")
				return removals == len(files)-1-len(want) && strings.Count(h.output(), "Found invalid label or annotation") == 2 &&
					strings.Contains(h.output(), "disabled or annotated-pods") && strings.Contains(h.output(), "capture=annotated-pods")
			})
		})
	}
}

func TestRemovalAfterAnOptOutDoesNotNeedTheStore(t *testing.T) {
	t.Parallel()
	dir, store := t.TempDir(), t.TempDir()
	file := filepath.Join(dir, "bank/ledger/app/core.1")
	must(t, os.MkdirAll(filepath.Dir(file), 0o700))
	must(t, os.WriteFile(file, corefiletest.Core(5000, 1), 0o600))
	must(t, os.WriteFile(filepath.Join(store, "bank"), nil, 0o600)) // each upload of the namespace would fail
	h := startWithDefaultNames(t, nil, "--store=file://"+store, "--kubernetes=required", "--kubeconfig="+serveOptOuts(t), dir)
	h.eventually(t, "the core is removed", func() bool {
		_, err := os.Stat(file)
		return os.IsNotExist(err)
	})
}
