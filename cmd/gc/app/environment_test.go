// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	logsapi "k8s.io/component-base/logs/api/v1"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/pkg/util/gcresult"
	"example.io/coredump/test/required"
)

// environment contains a store and a cluster for gc.
type environment struct {
	t       *testing.T
	objects storagetest.Memory // of the store
	client  kubernetes.Interface
	bucket  func(storage.Bucket) storage.Bucket // wraps the bucket, if set
	// fault returns the error of a request, if it fails.
	fault func(op storagetest.Op, key string) error
	now   time.Time // the local time
	// storeTime is the time of the store. The default is the local time.
	storeTime    time.Time
	storeTimeErr error
	// cluster is the cluster UID in the records that dump writes. The default is that of client.
	cluster string
	// clusterName is the cluster name in these records.
	clusterName string
	// out and log are the output and the log of the last run.
	out, log string
	// result is the result of the last run.
	result gcresult.Result
}

func newEnvironment(t *testing.T, namespaces ...string) *environment {
	var objects []runtime.Object
	for _, name := range append(namespaces, "kube-system") {
		objects = append(objects, &corev1.Namespace{Name: name, UID: types.UID(name), CreationTimestamp: metav1.NewTime(now.Add(-365 * day))})
	}
	return &environment{t: t, client: fake.NewClientset(objects...), now: now, cluster: "kube-system"}
}

// store selects the store of the environment.
const store = "--store=file:///tmp"

// confirm is a flag for run. It stands for the code of a dry run, if that prints one.
const confirm = "--confirm=CODE"

// run runs gc with the store and the given flags, and returns its exit code.
func (e *environment) run(args ...string) int {
	e.t.Helper()
	args = append([]string{store}, args...)
	if i := slices.Index(args, confirm); i >= 0 {
		args = slices.Delete(args, i, i+1)
		if e.runContext(e.t.Context(), append(args, "--dry-run")...); e.result.Confirm != "" {
			args = append(args, "--confirm="+e.result.Confirm)
		}
	}
	return e.runContext(e.t.Context(), args...)
}

// runContext runs gc with the given flags.
func (e *environment) runContext(ctx context.Context, args ...string) int {
	e.t.Helper()
	resetLogs()
	e.t.Cleanup(resetLogs)
	var out, log bytes.Buffer
	a := &App{
		Out: &out, Err: &out,
		OpenBucket: func(ctx context.Context, url string) (storage.Bucket, error) {
			if _, err := drivers.Open(ctx, url); err != nil {
				return nil, err
			}
			storeTime := e.storeTime
			if storeTime.IsZero() && e.storeTimeErr == nil {
				storeTime = e.now
			}
			var b storage.Bucket = clocked{&storagetest.Faulty{Bucket: &e.objects, Before: e.fault}, storeTime, e.storeTimeErr}
			if e.bucket != nil {
				b = e.bucket(b)
			}
			return b, nil
		},
		Client: func(string) (kubernetes.Interface, error) { return e.client, nil },
		Now:    func() time.Time { return e.now },

		TerminationLog: filepath.Join(e.t.TempDir(), "termination-log"),
	}
	required.NoError(e.t, os.WriteFile(a.TerminationLog, nil, 0o600))
	ctx = klog.NewContext(ctx, textlogger.NewLogger(textlogger.NewConfig(textlogger.Output(&lockedWriter{to: &log}))))
	code := a.Run(ctx, args)
	e.out = out.String()
	e.log = log.String()
	message, err := os.ReadFile(a.TerminationLog)
	required.NoError(e.t, err)
	e.result, _ = gcresult.Decode(string(message)) // empty if the flags cannot be parsed
	return code
}

// lockedWriter lets several goroutines log into a buffer.
type lockedWriter struct {
	mu sync.Mutex
	to *bytes.Buffer
}

func (w *lockedWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.to.Write(p)
}

// resetLogs allows the next run of gc to configure klog. klog's periodic flush must not run
// meanwhile.
func resetLogs() {
	klog.StopFlushDaemon()
	_ = logsapi.ResetForTest(nil)
	klog.StopFlushDaemon()
}

// dump stores a dump of the given age. name has the form <namespace>/<pod>/<container>.
func (e *environment) dump(name string, age time.Duration, size int) storage.Key {
	e.t.Helper()
	parts := strings.Split(name, "/")
	k := storage.Key{Namespace: parts[0], Pod: parts[1], Container: parts[2], ID: storage.NewID(now.Add(-age), name)}
	e.put(k.Body(storage.CodecZstd), strings.Repeat("x", size), age)
	e.put(k.Record(), fmt.Sprintf(`{"apiVersion": "coredump.example.io/v1alpha1", "kind": "CoreDump", "metadata": {"name": %q, "namespace": %q},
		"spec": {"podName": %q, "containerName": %q, "clusterUID": %q, "clusterName": %q, "process": {"time": null}}, "status": {"size": 1, "storedSize": 1, "sha256": %q}}`,
		k.Name(), k.Namespace, k.Pod, k.Container, e.cluster, e.clusterName, strings.Repeat("0", 64)), age)
	return k
}

// crash stores a crash record of the given age.
func (e *environment) crash(namespace, owner string, age time.Duration) storage.CrashKey {
	e.t.Helper()
	k := storage.CrashKey{Namespace: namespace, Owner: owner, ID: storage.NewID(now.Add(-age), namespace, owner), PodHash: storage.HashPod("web-0")}
	e.put(k.Record(), "{}", age)
	return k
}

func (e *environment) put(key, data string, age time.Duration) {
	e.t.Helper()
	storagetest.Put(e.t, &e.objects, key, []byte(data))
	e.objects.SetTime(key, now.Add(-age))
}

// files returns all objects of the store, with their content.
func (e *environment) files() map[string]string { return e.objects.Content() }

// pods returns the pods that have records.
func (e *environment) pods() (pods []string) {
	for name := range e.files() {
		if k, ok := storage.ParseKey(name); ok && name == k.Record() {
			pods = append(pods, k.Pod)
		}
	}
	slices.Sort(pods)
	return pods
}

// want checks the exit code and the pods that still have dumps. It also checks that gc has logged
// one summary.
func (e *environment) want(code, wantCode int, pods ...string) {
	e.t.Helper()
	if code != wantCode {
		e.t.Errorf("exit code %d, want %d\n%s%s", code, wantCode, e.out, e.log)
	}
	if got := e.pods(); !slices.Equal(got, pods) {
		e.t.Errorf("dumps of pods %q remain, want %q\n%s", got, pods, e.log)
	}
	if n := strings.Count(e.log, ` garbage collection"`); n != 1 && wantCode != exitUsage {
		e.t.Errorf("%d summaries, want 1:\n%s", n, e.log)
	}
}

func (e *environment) contains(in, want string) {
	e.t.Helper()
	if !strings.Contains(in, want) {
		e.t.Errorf("no %q in:\n%s", want, in)
	}
}
