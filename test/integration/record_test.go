// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/ports"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// TestStoredDataHasAllForms stores dumps in all forms that the node handler knows, and kills it
// while dumps, direct uploads, crash records and repeats wait on the node. test/released records
// this data for a new release.
func TestStoredDataHasAllForms(t *testing.T) {
	required.Programs(t, "gcc")
	allowCores(t, smallLimit)
	r := newRecording(t, "recorded")
	data := r.data
	r.mountDumpDir(t)

	h := r.start(t, "file://"+filepath.Join(data, "bucket"), "--store-modules")
	r.crash(t, "checkout", simulated{})
	r.crash(t, "web-0", simulated{cut: 90_000})
	r.crash(t, "checkout", simulated{dumpable: "2"})
	r.crash(t, "loop", simulated{})
	r.coreFile(t, 1, "", "cat")
	r.coreFile(t, 2, ".gz", "gzip -c")
	r.coreFile(t, 3, ".zst", "zstd -q -c")
	r.drained(t, h)
	r.storeCallback(t)
	for i, compression := range []string{"none", "gzip"} {
		h = r.start(t, "file://"+filepath.Join(data, "bucket"), "--compression="+compression)
		r.coreFile(t, 4+i, "", "cat")
		r.drained(t, h)
	}
	served := r.served(t)
	if n := strings.Count(served, `"kind": "CoreDump"`); n != 8 { // without the unidentified one
		t.Errorf("%d dumps are served, want 8", n)
	}
	gc := []string{"--store=file://" + filepath.Join(data, "bucket"), "--max-bytes=15Gi"}
	if out, err := shared.system.GC(t.Context(), append(gc, "--max-age=60d")...); err != nil {
		t.Fatalf("gc: %v\n%s", err, out)
	}
	out, err := shared.system.GC(t.Context(), append(gc, "--max-age=30d")...)
	if !strings.Contains(out, "lowered limit waits") {
		t.Fatalf("gc with a lower limit returns %v, want it to wait:\n%s", err, out)
	}

	const spoolSize = 80 << 20
	h = r.start(t, shared.store.URL(), fmt.Sprint("--spool-size=", spoolSize))
	removeFiller := r.fillSpool(t, spoolSize)
	r.storeBeginning(t, h)
	r.awaitText(t, h, "node/.spool/judge.json", `"failedDirect":1`)
	process, pidfd := r.process(t, "claim", r.tiny())
	direct := r.hold(t, process, pidfd, largestMapping(t, process.Pid))
	resume := r.awaitMark(t, h, direct)
	removeFiller()
	if err := shared.store.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = shared.store.Signal(syscall.SIGCONT) }()
	r.crash(t, "checkout", simulated{})
	r.crash(t, "web-0", simulated{cut: 90_000})
	r.crash(t, "runner", simulated{deathTest: true})
	r.coreFile(t, 6, "", "cat")
	r.crashLoop(t, h)
	h.Kill()
	resume()
	direct.end(t)
	r.crash(t, "checkout", simulated{forbidsCores: true})
	r.crash(t, "runner", simulated{deathTest: true, lowersCores: true})
	r.crash(t, "web-0", simulated{cut: 80_000, kill: true})
	r.replaceSpools(t)
	r.setUpNode(t)
	r.storeTenant(t)
	for pattern, want := range map[string]int{
		"node/.spool/ready/*/core": 5, "node/.spool/incoming/*/core": 1, "node/" + r.namespace + "/web-0/app/core-*": 1,
		"node/.spool/ready/*/stored": 2, "node/.spool/ready/*/nospace": 2,
		"unsafe/node/.spool/ready/*/core": 2, "unsafe/node/.spool.unsafe-*/ready/*/core": 1,
	} {
		if found, err := filepath.Glob(filepath.Join(data, pattern)); err != nil || len(found) != want {
			t.Errorf("%d dumps wait as %s, want %d; %v", len(found), pattern, want, err)
		}
	}
	for files, fields := range map[string][]string{
		"node/.spool/ready/*/meta.json":        {`"logDir":"recorded_checkout_`, `"forbidsCores":true`, `"lowersCores":true`, `"runsParentsProgram":true`},
		"node/.spool/ready/*/outcome.json":     {`"directEnded":"read-error"`},
		"node/.spool/ready/*/identity.json":    {`"task":true`},
		"node/.spool/pods.json":                {`"claimsCores":true`, `"mountsDumpDir":true`},
		"node/.spool/judge.json":               {`"containers":{"app":`, `"namespaceUID":`},
		"bucket/_gc/*.json":                    {`"appliedTotal":`, `"loweredLimits":`, `"since":`},
		"unsafe/node/.spool/ready/*/meta.json": {`"untrusted":true`},
		"run/core_pattern":                     {"core\n"},
	} {
		contains(t, shell(t, data, "", "cat "+files), fields...)
	}
	shell(t, data, "", "find host unsafe/host tenant/host -type f ! -name '*.json' -delete") // the programs
	released.Record(t, data, served)
}

// recording is a node with its own directories below data.
type recording struct {
	// data has the directories of test/released: bucket, node and host.
	data string
	// core is the core file of program, which waits if it has arguments.
	core, program string
	namespace     string
	// uids and containers have the UID and the container ID of each pod.
	uids, containers map[string]string
	proc             string // replaces /proc/sys
	bin              string // has the programs of the node
}

func newRecording(t *testing.T, namespace string) *recording {
	t.Helper()
	earlier := released.Extract(t, "3dd5ff1")
	r := &recording{data: shortTempDir(t), proc: shortTempDir(t), namespace: shared.namespace(t, namespace), bin: shared.bin, uids: map[string]string{}, containers: map[string]string{}}
	r.program = filepath.Join(earlier, "tiny")
	r.core = strings.TrimSpace(shell(t, earlier, "", "zstd -q -d -o tiny bucket/_modules/shop/*/*.zst && chmod +x tiny && ls $PWD/node/shop/web-0/app/core-*"))
	shell(t, r.data, "", "mkdir bucket node host")
	shell(t, r.proc, "", "mkdir -p kernel/random fs && echo core > kernel/core_pattern && echo 0 > kernel/core_pipe_limit && "+
		"echo 0 > fs/suid_dumpable && cp /proc/sys/kernel/random/boot_id kernel/random/")
	claim := fmt.Sprintf(`{"spec": {"nodeName": "node-1", "volumes": [{"name": "dumps", "persistentVolumeClaim": {"claimName": "coredump"}}],
		"containers": [{"name": "app", "image": "example/app:1", "volumeMounts": [{"name": "dumps", "mountPath": %q}]}]}}`, filepath.Join(r.data, "node"))
	specs := map[string]string{
		"claim":  claim,
		"runner": `{"spec": {"nodeName": "node-1", "restartPolicy": "Never", "containers": [{"name": "app", "image": "example/app:1"}]}}`,
	}
	for i, pod := range []string{"checkout", "web-0", "loop", "claim", "runner"} {
		r.containers[pod] = strings.Repeat(fmt.Sprint(i+1), 64)
		if overrides, special := specs[pod]; special {
			r.uids[pod] = shared.admin(t, "run", pod, "-n", r.namespace, "--image=example/app:1", "--overrides="+overrides, "-o", "jsonpath={.metadata.uid}")
		} else {
			r.uids[pod] = shared.pod(t, r.namespace, pod, "app")
		}
		shared.admin(t, "patch", "pod", pod, "-n", r.namespace, "--subresource=status", "--type=merge", "--patch", fmt.Sprintf(
			`{"status": {"phase": "Running", "containerStatuses": [{"name": "app", "image": "example/app:1", "imageID": "example/app@sha256:1", "containerID": "containerd://%s",
			"ready": true, "started": true, "restartCount": 0, "lastState": {}, "state": {"running": {"startedAt": "2026-12-23T10:00:00Z"}}}]}}`, r.containers[pod]))
	}
	shared.admin(t, "annotate", "pod", "loop", "-n", r.namespace, "coredump.example.io/max-per-hour=1")
	return r
}

// shortTempDir is like t.TempDir for a path that is part of core_pattern.
func shortTempDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "node-")
	required.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// awaitNode waits until check returns nil. It fails the test if the node handler ends.
func awaitNode(t *testing.T, h *cluster.NodeHandler, check func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	required.NoError(t, h.WaitFor(ctx, func(context.Context) error { return check() }))
}

// crashLoop lets a pod crash four times beyond its limit. The first crash gets its own record. It
// waits until the others are in a collection.
func (r *recording) crashLoop(t *testing.T, h *cluster.NodeHandler) {
	t.Helper()
	for range 4 {
		r.crash(t, "loop", simulated{cut: 4096}) // corepipe reads no more of a dump that it drops
	}
	r.awaitText(t, h, "node/.spool/records/*.open", `"repeats":{"count":2,`)
}

// awaitText waits until one of the files that match a pattern contains a text.
func (r *recording) awaitText(t *testing.T, h *cluster.NodeHandler, files, text string) {
	t.Helper()
	awaitNode(t, h, func() error {
		if content := shell(t, r.data, "", "cat "+files+" || true"); !strings.Contains(content, text) {
			return fmt.Errorf("%s contains %q, want %s", files, content, text)
		}
		return nil
	})
}

// start starts a node handler in mode pipe. With the default answer timeout, corepipe could keep
// the dumps of crashLoop on a busy machine.
func (r *recording) start(t *testing.T, store string, args ...string) *cluster.NodeHandler {
	t.Helper()
	args = append([]string{"--store=" + store, "--capture=pipe", "--proc-sys=" + r.proc, "--host-dir=" + filepath.Join(r.data, "host"), "--core-socket=" + filepath.Join(r.proc, "socket"),
		"--corepipe=" + filepath.Join(r.bin, "corepipe"), "--min-free=1%", "--settle=10ms", "--answer-timeout=10s",
		"--cri-endpoint=unix://" + filepath.Join(r.proc, "no-runtime")}, args...)
	system := &cluster.System{Cluster: shared.cluster, Store: shared.store, Bin: r.bin}
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	h, err := system.StartNodeHandler(ctx, filepath.Join(r.data, "node"), args...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Kill)
	if err := h.WaitUntilCapturing(ctx); err != nil {
		t.Fatal(err)
	}
	return h
}

// pattern returns the value of core_pattern.
func (r *recording) pattern(t *testing.T) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(r.proc, "kernel", "core_pattern"))
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(data))
}

// coreFile writes a core file of web-0, which command compresses. n makes its name unique.
func (r *recording) coreFile(t *testing.T, n int, suffix, command string) {
	t.Helper()
	dir := filepath.Join(r.data, "node", r.namespace, "web-0", "app")
	name := fmt.Sprintf("core-tiny-%d-%d-11%s", time.Now().Unix(), 200+n, suffix)
	shell(t, r.data, "", "mkdir -p "+dir+" && "+command+" "+r.core+" > "+filepath.Join(dir, name))
}

// drained waits until no dump is left on the node, and ends the node handler.
func (r *recording) drained(t *testing.T, h *cluster.NodeHandler) {
	t.Helper()
	err := h.WaitFor(t.Context(), func(ctx context.Context) error {
		return filepath.WalkDir(filepath.Join(r.data, "node"), func(path string, e fs.DirEntry, err error) error {
			if err == nil && strings.HasPrefix(e.Name(), "core") && !e.IsDir() {
				return errors.New(path + " is not uploaded")
			}
			return err
		})
	})
	if err == nil {
		err = h.Stop()
	}
	if err != nil {
		t.Fatal(err)
	}
}

// served returns the list of the dumps in the bucket, as another apiserver returns it.
func (r *recording) served(t *testing.T) string {
	t.Helper()
	port, err := ports.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	server, err := shared.system.StartAPIServer(t.Context(), "--store=file://"+filepath.Join(r.data, "bucket"), "--secure-port="+port)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Kill()
	pair, err := shared.cluster.ClientCertificate("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	client := shared.client(t, pair.Cert, pair.Key)
	var list map[string]any
	err = server.WaitFor(t.Context(), func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://127.0.0.1:"+port+api+"/coredumps", nil)
		if err != nil {
			return err
		}
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return errors.New(response.Status)
		}
		return json.NewDecoder(response.Body).Decode(&list)
	})
	if err != nil {
		t.Fatal(err)
	}
	data, err := json.MarshalIndent(list, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile(`(?m)^ *"resourceVersion": .*\n`).ReplaceAllString(string(data), "")
}
