// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage"
	filestore "example.io/coredump/pkg/storage/drivers/file"
	"example.io/coredump/test/required"
)

// recorderEnv contains the directory in which a process records crashes until it is killed.
const recorderEnv = "RECORDS_TEST_DIR"

func TestMain(m *testing.M) {
	if dir := os.Getenv(recorderEnv); dir != "" {
		if err := recordUntilKilled(dir); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(3)
		}
	}
	os.Exit(m.Run())
}

func openKilled(dir string) (*spool.Spool, *Recorder, storage.Bucket, error) {
	s, err := spool.Open(filepath.Join(dir, "spool"))
	if err != nil {
		return nil, nil, nil, err
	}
	bucket, err := filestore.Open(filepath.Join(dir, "store"), filestore.Options{})
	if err != nil {
		return nil, nil, nil, err
	}
	r, err := New(s, storage.NewCrashes(bucket), Options{})
	return s, r, bucket, err
}

// recordUntilKilled records the crashes in the spool, and stores the records at the same time.
func recordUntilKilled(dir string) error {
	began := time.Now()
	clock = func() time.Time { return began.Add(10_000 * time.Since(began)) }
	s, r, _, err := openKilled(dir)
	if err != nil {
		return err
	}
	errs := make(chan error, 1)
	go func() {
		for {
			if err := r.endCollections(false); err != nil {
				errs <- err
			}
			if err := r.storeAll(context.Background()); err != nil {
				errs <- err
			}
			time.Sleep(100 * time.Microsecond) // the file system needs the processor, too
		}
	}()
	go func() {
		if err := recordAll(s, r, os.Stdout); err != nil {
			errs <- err
		}
	}()
	return <-errs
}

// recordAll records the crashes in the spool, and writes a line after each.
func recordAll(s *spool.Spool, r *Recorder, progress io.Writer) error {
	names, err := s.Ready()
	if err != nil {
		return err
	}
	for _, name := range names {
		e, err := s.Entry(name)
		if err != nil {
			return err
		}
		c, err := load(e, "parse")
		if err == nil {
			err = r.Add(context.Background(), e, c)
		}
		if err != nil {
			return err
		}
		e.Close()
		fmt.Fprintln(progress, name)
	}
	return nil
}

// This is the main promise of the package.
func TestKilledRecorderCountsEachCrashOnce(t *testing.T) {
	const rounds, perRound = 25, 10
	dir := required.MemoryDir(t)
	must(t, os.Mkdir(filepath.Join(dir, "store"), 0o700))
	s, err := spool.Open(filepath.Join(dir, "spool"))
	must(t, err)
	defer s.Close()
	created := 0
	interrupted := 0
	for range rounds {
		for range perRound {
			created++
			e, _ := crashed(t, s, int64(created), start.Add(time.Duration(created)*time.Second), "parse", spool.ReasonRepeated)
			e.Close()
		}
		cmd := exec.Command("/proc/self/exe")
		cmd.Env = []string{recorderEnv + "=" + dir}
		cmd.Stderr = os.Stderr
		out, err := cmd.StdoutPipe()
		must(t, err)
		must(t, cmd.Start())
		lines := bufio.NewReader(out)
		for range 1 + rand.IntN(perRound/2) {
			_, err = lines.ReadString('\n')
			must(t, err)
		}
		time.Sleep(time.Duration(rand.IntN(1000)) * time.Microsecond)
		must(t, cmd.Process.Kill())
		_, _ = io.Copy(io.Discard, out)
		if state := cmd.Wait(); state == nil || state.Error() != "signal: killed" {
			t.Fatalf("recorder: %v", state)
		}
		if left, err := s.Ready(); err == nil && len(left) > 0 {
			interrupted++
		}
	}
	_, r, bucket, err := openKilled(dir)
	must(t, err)
	must(t, recordAll(s, r, io.Discard))
	must(t, r.Finish(t.Context()))

	counted := map[string]int{} // by ID
	for obj, err := range bucket.List(t.Context(), "", "") {
		must(t, err)
		k, _, ok := storage.ParseCrashKey(obj.Key)
		if !ok {
			t.Errorf("object %s", obj.Key)
			continue
		}
		body, err := bucket.Open(t.Context(), obj.Key, "", 0, -1)
		must(t, err)
		data, err := io.ReadAll(body)
		must(t, err)
		body.Close()
		counted[k.ID] = max(counted[k.ID], 1)
		if c, err := storage.DecodeCrash(k, data, obj.LastModified); err == nil && c.Status.Repeats != nil {
			counted[k.ID] = 1 + int(c.Status.Repeats.Count)
		}
	}
	total := 0
	for _, n := range counted {
		total += n
	}
	t.Logf("%d crashes, %d kills while they were recorded, %d records", created, interrupted, len(counted))
	if total != created || interrupted == 0 {
		t.Errorf("%d of %d crashes are counted; %d kills interrupted the recorder", total, created, interrupted)
	}
}
