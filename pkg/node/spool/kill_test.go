// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/test/required"
)

const (
	writerEnv = "SPOOL_TEST_WRITER"
	// killedSize is the maximum size of the cores that a killed writer writes.
	killedSize = 256 << 10
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(writerEnv); dir != "" {
		writeUntilKilled(dir)
	}
	if dir := os.Getenv(repairerEnv); dir != "" {
		repairUntilKilled(dir)
	}
	os.Exit(m.Run())
}

// writeUntilKilled writes entries until the process is killed. Their cores depend only on HostPID.
// It prints the names of finished entries, and those of removed entries with a leading "-".
func writeUntilKilled(dir string) {
	s, err := Open(dir)
	check(err)
	base := int64(os.Getpid()) << 20
	for i := base; ; i++ {
		core := killedCore(i)
		m := meta()
		m.HostPID = i
		w, err := s.Create(NewName(m))
		check(err)
		check(w.WriteMeta(m))
		check(w.WriteFile(ContextDir+"/proc/maps", core[:100]))
		f, err := w.Create(CoreFile)
		check(err)
		for b := core; len(b) > 0; {
			n, err := f.Write(b[:min(len(b), 16<<10)])
			check(err)
			b = b[n:]
		}
		check(f.Close())
		check(w.Finish(Outcome{Size: int64(len(core)), PromisedSize: int64(len(core))}))
		fmt.Println(w.Name())
		if i%3 == 0 {
			check(s.Remove(w.Name()))
			fmt.Println("-" + w.Name())
		}
	}
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(3)
	}
}

func killedCore(number int64) []byte {
	size := corefiletest.MinSize + 100 + int(number*7919%killedSize)
	return corefiletest.Core(size, uint64(number))
}

// This is the main promise of the package: finished entries are never lost, and incomplete ones are
// marked, whenever the writer is killed.
func TestKilledWriterLosesNoFinishedEntry(t *testing.T) {
	rounds := 60
	if required.Quick(t) {
		rounds = 10
	}
	dir := filepath.Join(required.MemoryDir(t), "spool") // on a disk, most kills would hit fsync
	s, err := Open(dir)
	must(t, err)
	defer s.Close()
	var finished, removed []string
	interrupted := 0 // entries that were being written; not every kill hits one
	ran := 0
	for ; ran < rounds || interrupted == 0 && ran < 50*rounds; ran++ {
		cmd := exec.Command("/proc/self/exe")
		cmd.Env = []string{writerEnv + "=" + dir}
		cmd.Stderr = os.Stderr
		out, err := cmd.StdoutPipe()
		must(t, err)
		must(t, cmd.Start())
		lines := bufio.NewReader(out)
		first, err := lines.ReadString('\n') // the writer has started
		must(t, err)
		time.AfterFunc(time.Duration(rand.IntN(20_000))*time.Microsecond, func() { _ = cmd.Process.Kill() })
		rest, err := io.ReadAll(lines)
		must(t, err)
		if state := cmd.Wait(); state.Error() != "signal: killed" {
			t.Fatalf("writer: %v", state)
		}
		for line := range strings.Lines(first + string(rest)) {
			if name, complete := strings.CutSuffix(line, "\n"); !complete {
				continue
			} else if name, ok := strings.CutPrefix(name, "-"); ok {
				removed = append(removed, name)
			} else {
				finished = append(finished, name)
			}
		}
		done, err := s.Recover()
		must(t, err)
		for name := range done {
			if e, err := s.Entry(name); err == nil {
				if o, err := e.Outcome(); err == nil && o.Error != "" {
					interrupted++
				}
				e.Close()
			}
		}
	}

	incoming, err := s.Incoming()
	must(t, err)
	quarantined, err := s.Quarantined()
	must(t, err)
	if len(incoming) > 0 || len(quarantined) > 0 {
		t.Errorf("incoming %v, quarantined %v", incoming, quarantined)
	}
	names := ready(t, s)
	reasons := map[Reason]int{}
	for _, name := range names {
		reasons[checkRecovered(t, s, name, slices.Contains(finished, name))]++
	}
	for _, name := range removed {
		if slices.Contains(names, name) {
			t.Errorf("%s was removed but is ready", name)
		}
	}
	t.Logf("%d entries were finished, %d of them removed; reasons: %v", len(finished), len(removed), reasons)
	// In each round, at most one entry can be missing: the writer was killed before it printed that
	// it had removed the entry.
	missing := 0
	for _, name := range finished {
		if !slices.Contains(removed, name) && !slices.Contains(names, name) {
			number, _ := strconv.ParseInt(strings.Split(name, "-")[1], 10, 64)
			if number%3 != 0 {
				t.Errorf("%s was finished and is lost", name)
			}
			missing++
		}
	}
	if missing > ran {
		t.Errorf("%d entries are lost", missing)
	}
	if interrupted == 0 {
		t.Error("no entry was interrupted, so the test has no significance")
	}
}

// checkRecovered checks that the core of an entry is a beginning of what its writer has written,
// and that an incomplete core is marked. It returns the reason, or "" for a complete core.
func checkRecovered(t *testing.T, s *Spool, name string, finished bool) Reason {
	e, err := s.Entry(name)
	must(t, err)
	defer e.Close()
	m, err := e.Meta()
	must(t, err)
	o, err := e.Outcome()
	must(t, err)
	want := killedCore(m.HostPID)
	f, err := e.OpenCore()
	if errors.Is(err, fs.ErrNotExist) && o.Suppressed == ReasonAbandoned && !finished {
		return ReasonAbandoned
	}
	must(t, err)
	defer f.Close()
	got, err := io.ReadAll(f)
	must(t, err)
	switch {
	case o.Suppressed == ReasonAbandoned && len(got) == 0 && !finished:
		return ReasonAbandoned
	case o.Suppressed != "" || o.Size != int64(len(got)):
		t.Errorf("%s: outcome %+v, but %d bytes", name, o, len(got))
	case len(got) > len(want) || !bytes.Equal(got, want[:len(got)]):
		t.Errorf("%s: the core differs", name)
	case (o.Truncated == "") != (len(got) == len(want)):
		t.Errorf("%s: %d of %d bytes, marked %q", name, len(got), len(want), o.Truncated)
	case finished && o.Truncated != "":
		t.Errorf("%s was finished, but is marked %q", name, o.Truncated)
	}
	return o.Truncated
}
