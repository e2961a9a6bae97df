// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"bytes"
	"debug/elf"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

var must = required.NoError

func newEntry(t testing.TB, dir string) *spool.Writer {
	t.Helper()
	s, err := spool.Open(filepath.Join(dir, "spool"))
	must(t, err)
	t.Cleanup(func() { s.Close() })
	w, err := s.Create("entry")
	must(t, err)
	t.Cleanup(func() { w.Close() })
	return w
}

// keep is the decision for most dumps.
var keep = Decision{Action: Keep}

// newSession returns a session that reads from a pipe, and the other end of the pipe.
func newSession(t testing.TB) (*Session, *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	must(t, err)
	t.Cleanup(func() { r.Close(); w.Close() })
	return &Session{
		Stream: r, Entry: newEntry(t, t.TempDir()), Started: time.Now(),
		Config: &Config{MaxSize: 1 << 30, CutSize: 1 << 20, Deadline: Duration(time.Hour), StallTimeout: Duration(time.Hour)},
	}, w
}

// send writes to a pipe until the end of r, or until the other end is closed. It then sends the
// number of bytes.
func send(w *os.File, r io.Reader) <-chan int64 {
	sent := make(chan int64, 1)
	go func() {
		n, _ := io.Copy(struct{ io.Writer }{w}, r)
		w.Close()
		sent <- n
	}()
	return sent
}

func core(t testing.TB, e *spool.Writer) []byte {
	t.Helper()
	f, err := e.OpenCore()
	must(t, err)
	defer f.Close()
	b, err := io.ReadAll(f)
	must(t, err)
	return b
}

func TestCoreIsCompleteWithHoles(t *testing.T) {
	const size = 24 << 20
	complete := corefiletest.Core(size, 1)
	clear(complete[1<<20+5 : 20<<20])
	clear(complete[size-3<<20:]) // ends in a hole
	s, w := newSession(t)
	send(w, bytes.NewReader(complete))
	o := s.copyCore(t.Context(), keep)
	if o.Size != size || o.PromisedSize != size || o.Truncated != "" || o.Suppressed != "" || o.Error != "" {
		t.Errorf("outcome: %+v", o)
	}
	if o.FirstByteMicros <= 0 || o.HoldMicros < o.FirstByteMicros {
		t.Errorf("times: %+v", o)
	}
	if !bytes.Equal(core(t, s.Entry), complete) {
		t.Error("the core differs")
	}
	f, err := s.Entry.OpenCore()
	must(t, err)
	defer f.Close()
	var st unix.Stat_t
	must(t, unix.Fstat(int(f.Fd()), &st))
	if st.Blocks*512 > 4<<20 {
		t.Errorf("the core uses %d bytes on the disk, but only 2 MiB are not zero", st.Blocks*512)
	}
}

// observedStream calls a function before it is closed.
type observedStream struct {
	Stream
	closing func()
}

func (s observedStream) Close() error {
	s.closing()
	return s.Stream.Close()
}

// If the writer is killed, the length of the core decides whether the dump is complete.
func TestCoreThatEndsInAHoleHasItsLengthBeforeTheRelease(t *testing.T) {
	const size = 4 << 20
	complete := corefiletest.Core(size, 1)
	clear(complete[size/2:])
	s, w := newSession(t)
	length := 0
	s.Stream = observedStream{s.Stream, func() { length = len(core(t, s.Entry)) }}
	send(w, bytes.NewReader(complete))
	s.copyCore(t.Context(), keep)
	if length != size {
		t.Errorf("%d bytes, want %d", length, size)
	}
}

// A SIGKILL ends the stream without an error.
func TestP18_EarlyEndOfStreamIsMarkedAsKilled(t *testing.T) {
	const size, half = 8 << 20, 5<<20 + 17
	for _, sent := range []int{half, 40, 100, corefiletest.MinSize} {
		s, w := newSession(t)
		send(w, bytes.NewReader(corefiletest.Core(size, 1)[:sent]))
		o := s.copyCore(t.Context(), keep)
		if o.Truncated != spool.ReasonKilled || o.Size != int64(sent) || o.Suppressed != "" {
			t.Errorf("%d bytes: %+v", sent, o)
		}
		if sent == half && o.PromisedSize != size {
			t.Errorf("promised %d", o.PromisedSize)
		}
	}
}

// endless returns zeros without an end.
type endless struct{}

func (endless) Read(b []byte) (int, error) { clear(b); return len(b), nil }

func TestP4_TooLargeCoreIsTruncatedBeforeItIsRead(t *testing.T) {
	const promised = 64 << 40
	s, w := newSession(t)
	sent := send(w, io.MultiReader(bytes.NewReader(corefiletest.Header(promised)), io.LimitReader(endless{}, promised)))
	o := s.copyCore(t.Context(), keep)
	if o.Truncated != spool.ReasonTooLarge || o.Size != s.Config.CutSize || o.PromisedSize != promised {
		t.Errorf("outcome = %+v, want %d of %d bytes, truncated with ReasonTooLarge", o, s.Config.CutSize, int64(promised))
	}
	if n := <-sent; n > s.Config.CutSize+2<<20 {
		t.Errorf("%d bytes were read", n)
	}
}

func TestCoreWithWrongSizeIsTruncatedAtTheLimit(t *testing.T) {
	s, w := newSession(t)
	s.Config.MaxSize = 3 << 20
	send(w, io.MultiReader(bytes.NewReader(corefiletest.Header(2<<20)), endless{}))
	if o := s.copyCore(t.Context(), keep); o.Size != s.Config.MaxSize {
		t.Errorf("outcome = %+v, want %d bytes", o, s.Config.MaxSize)
	}
}

func TestDecisionCanOnlyLowerMaxSize(t *testing.T) {
	for _, c := range []struct{ maxSize, want int64 }{{0, 4 << 20}, {8 << 20, 4 << 20}, {2 << 20, 1 << 20}} {
		s, w := newSession(t)
		s.Config.MaxSize = 5 << 20
		send(w, bytes.NewReader(corefiletest.Core(4<<20, 1)))
		if o := s.copyCore(t.Context(), Decision{Action: Keep, MaxSize: c.maxSize}); o.Size != c.want {
			t.Errorf("maxSize %d: %+v", c.maxSize, o)
		}
	}
}

// A limit can lack its unit, as in "max-size: 500".
func TestTruncatedDumpHasRegistersDespiteLowLimit(t *testing.T) {
	const memory = 1 << 20
	complete := corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Threads: []corefiletest.Thread{{TID: 7}},
		Mappings: []corefiletest.Mapping{{Start: 0x10000, Size: memory, Bytes: make([]byte, memory)}},
	})
	s, w := newSession(t)
	send(w, io.MultiReader(bytes.NewReader(complete[:64]), bytes.NewReader(complete[64:])))
	o := s.copyCore(t.Context(), Decision{Action: Keep, MaxSize: 1})
	info, err := corefile.ReadCrashInfo(bytes.NewReader(core(t, s.Entry)), o.Size)
	must(t, err)
	if info.Signal != 11 || info.Threads != 1 || o.Truncated != spool.ReasonTooLarge || o.Size >= memory {
		t.Errorf("outcome = %+v, core = %+v; want truncated with ReasonTooLarge before all memory, with signal 11 and one thread",
			o, info)
	}
}

func TestP5_DroppedDumpIsNotRead(t *testing.T) {
	s, w := newSession(t)
	o := s.copyCore(t.Context(), Decision{Action: Drop, Reason: spool.ReasonOptedOut})
	if o.Suppressed != spool.ReasonOptedOut || o.Size != 0 {
		t.Errorf("outcome = %+v, want no bytes, suppressed with ReasonOptedOut", o)
	}
	if _, err := w.Write([]byte{1}); !errors.Is(err, unix.EPIPE) {
		t.Errorf("the process was not released: %v", err)
	}
	noCore(t, s.Entry)
}

func noCore(t *testing.T, e *spool.Writer) {
	t.Helper()
	if _, err := e.OpenCore(); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the entry has a core: %v", err)
	}
}

func TestInvalidCoresAreSuppressed(t *testing.T) {
	for name, c := range map[string]struct {
		bytes []byte
		want  spool.Reason
	}{
		"empty":   {nil, spool.ReasonEmpty},
		"text":    {bytes.Repeat([]byte("text "), 1000), spool.ReasonNotCore},
		"program": {programHeader(), spool.ReasonNotCore},
	} {
		s, w := newSession(t)
		send(w, bytes.NewReader(c.bytes))
		if o := s.copyCore(t.Context(), keep); o.Suppressed != c.want || o.Size != 0 || o.Truncated != "" {
			t.Errorf("%s: outcome = %+v, want no bytes, suppressed with %q, and not truncated", name, o, c.want)
		}
		noCore(t, s.Entry)
	}
}

func programHeader() []byte {
	b := corefiletest.Core(8192, 1)
	b[16] = 2 // ET_EXEC
	return b
}

func BenchmarkCapture(b *testing.B) {
	const size = 256 << 20
	complete := corefiletest.Core(size, 1)
	b.SetBytes(size)
	for b.Loop() {
		s, w := newSession(b)
		send(w, bytes.NewReader(complete))
		if o := s.copyCore(b.Context(), keep); o.Size != size {
			b.Fatalf("outcome = %+v, want %d bytes", o, size)
		}
	}
}
