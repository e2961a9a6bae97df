// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"os"
	"os/exec"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/publish/crashrecord"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage"
	filestore "example.io/coredump/pkg/storage/drivers/file"
	"example.io/coredump/test/required"
)

const (
	// killedEnv contains the directory in which a process records exits until it is killed.
	killedEnv = "EXITS_TEST_DIR"
	// pointsEnv contains the number of the point at which it is killed.
	pointsEnv = "EXITS_TEST_POINTS"
	// killedExits is the number of failed containers.
	killedExits = 120
)

// interrupted calls point before and after the changes of the ledger and the store. Between these
// points, at most one file is replaced or removed.
type interrupted struct {
	*exits.Ledger
	crashrecord.Store
	point func()
}

func (i interrupted) Remove(entry string) error {
	i.point()
	defer i.point()
	return i.Ledger.Remove(entry)
}

func (i interrupted) Put(ctx context.Context, k storage.CrashKey, c *v1alpha1.PodCrash) error {
	i.point()
	defer i.point()
	return i.Store.Put(ctx, k, c)
}

// recordAllExits records and stores the missing exits, and calls point between the steps. The last
// container only shows that the others are finished.
func recordAllExits(t *testing.T, dir string, point func()) storage.Bucket {
	t.Helper()
	s, err := spool.Open(dir + "/spool")
	must(t, err)
	defer s.Close()
	bucket, err := filestore.Open(dir+"/store", filestore.Options{})
	must(t, err)
	ledger, err := exits.OpenLedger(s)
	must(t, err)
	r := &fakeRuntime{}
	for i := range killedExits + 1 {
		_, status := r.end("shop", "app", 1, "Error")
		status.FinishedAt = ledger.Since().Add(time.Duration(i) * time.Millisecond).UnixNano()
	}
	f := &fixture{identity: &fakeLookup{result: checkout()}, store: &crashStore{}} // newFixture would leave its directory
	f.spool, err = spool.Open(dir + "/empty")
	must(t, err)
	defer f.spool.Close()
	f.recordExits(t, r, "KeyError", func(o *testOptions) { o.Exits = exits.NewWatcher(r, ledger) })
	both := interrupted{ledger, storage.NewCrashes(bucket), point}
	f.recorder, err = crashrecord.New(both, both, crashrecord.Options{})
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	stored := make(chan struct{})
	go func() { f.recorder.Run(ctx); close(stored) }()
	f.opts.Exits.Run(ctx, func(e *exits.Exit) exits.Attempt {
		return func(ctx context.Context) error {
			if e.ID == r.runs[killedExits].ID {
				cancel()
				return ctx.Err()
			}
			point()
			return f.Handler.Exited(e)(ctx)
		}
	})
	cancel()
	<-stored
	must(t, f.recorder.Finish(t.Context()))
	return bucket
}

func TestKilledHandlerCountsEachExitOnce(t *testing.T) {
	if dir := os.Getenv(killedEnv); dir != "" {
		last, err := strconv.ParseInt(os.Getenv(pointsEnv), 10, 64)
		must(t, err)
		var points atomic.Int64
		recordAllExits(t, dir, func() {
			if points.Add(1) >= last {
				_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
				select {}
			}
		})
		return
	}
	dir := required.MemoryDir(t)
	must(t, os.Mkdir(dir+"/store", 0o700))
	const kills = 30
	for i := range kills {
		cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run=^"+t.Name()+"$")
		cmd.Env = []string{killedEnv + "=" + dir, pointsEnv + "=" + strconv.Itoa(1+i%15)}
		if out, err := cmd.CombinedOutput(); err == nil || err.Error() != "signal: killed" {
			t.Fatalf("the process ended with %v, want the kill:\n%s", err, out)
		}
	}
	bucket := recordAllExits(t, dir, func() {})
	total := 0
	for obj, err := range bucket.List(t.Context(), "", "") {
		must(t, err)
		k, _, _ := storage.ParseCrashKey(obj.Key)
		data, err := storage.ReadObject(t.Context(), bucket, obj.Key, "", 1<<20)
		must(t, err)
		c, err := storage.DecodeCrash(k, data, obj.LastModified)
		must(t, err)
		if total++; c.Status.Repeats != nil {
			total += int(c.Status.Repeats.Count)
		}
	}
	if total != killedExits {
		t.Errorf("the records count %d exits after %d kills, want %d", total, kills, killedExits)
	}
}
