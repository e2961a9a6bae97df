// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"os"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/stacktrace/logline"
	"example.io/coredump/pkg/stacktrace/logtrace"
	"example.io/coredump/test/required"
)

func stderr(text string) string { return logOf(0, "stderr", text) }

const (
	refused   = "ERROR cache: connection refused"
	traceback = "Traceback (most recent call last):\n  File \"a.py\", line 1, in <module>\n    raise ValueError(text)\n"
	requests  = "\"GET / HTTP/1.1\" 200\n\"GET /error HTTP/1.1\" 404"
)

// exits contains logs, and their class with their lines.
var exits = [][2]string{
	{stderr("FATAL: DATABASE_URL is not set"), "MissingSetting|FATAL: DATABASE_URL is not set"},
	{stderr("2026/01/02 03:04:05 DATABASE_URL is not set"), "MissingSetting|2026/01/02 03:04:05 DATABASE_URL is not set"},
	{stderr("FATAL no postgres: connect ECONNREFUSED"), "ConnectionRefused|FATAL no postgres: connect ECONNREFUSED"},
	{stderr(`ERROR column "sku" already exists`), `DatabaseSchema|ERROR column "sku" already exists`},
	{stderr("the ledger is off by one"), "|the ledger is off by one"},
	{logOf(0, "stdout", " warn --- config file - /a\n warn --- invalid address - a"), "|warn --- invalid address - a"},
	{stderr("10%\r20%\r\x1b[31mdisk is full\x1b[0m\r"), "DiskFull|disk is full"},
	{stderr(`{"level":50,"pid":1,"err":{"message":"EACCES","stack":"a"},"msg":"no start"}`), "PermissionDenied|no start: EACCES"},
	{stderr("usage: a [-h]\n  -x  stop on error\na: error: unrecognized arguments: -y"), "InvalidFlag|a: error: unrecognized arguments: -y"},
	{stderr(`{"level":"fatal","msg":"no start","cause":"EACCES"}`), "PermissionDenied|no start: EACCES"},
	// The message of an exception outranks earlier errors.
	{stderr(refused + "\n" + traceback + "ValueError: cart 7\nhas no owner"), "|ValueError: cart 7|has no owner|" + refused},
	{logOf(40, "stderr", traceback+"KeyError: 'DB_URL'"), "MissingSetting|KeyError: 'DB_URL'"},
	{stderr(refused + "\npanic: cart 7\n\ngoroutine 1 [running]:\nmain.main()\n\ta.go:1 +0x1"), "|panic: cart 7|" + refused},
	{stderr("thread 'main' panicked at a.rs:1:2:\ncart 7\nnote: run with"), "|thread 'main' panicked at a.rs:1:2:|cart 7"},
	{stderr("Exception in thread \"main\" a.B: b\n\tat A.f(A.java:1)\nCaused by: a.C: c\n\t... 1 more"), `|Caused by: a.C: c|Exception in thread "main" a.B: b`},
	// A hint belongs to the line before it.
	{stderr("HINT: the data is corrupted\nFATAL: disk is full"), "DiskFull|FATAL: disk is full"},
	{stderr("FATAL: disk is full\nERROR: no start\nHINT: the data is corrupted"), "|FATAL: disk is full|ERROR: no start"},
	{stderr("FATAL: disk is full\nHINT: the data is corrupted"), "|FATAL: disk is full|HINT: the data is corrupted"},
	{stderr("HINT: the data is corrupted\nFATAL: context deadline exceeded"), "|FATAL: context deadline exceeded"},
	// The program has survived the error, or may have.
	{stderr(refused + "\n" + requests), ""},
	{stderr(refused + "\nINFO a\nINFO b\nINFO c"), ""},
	{stderr(refused + "\nINFO serving"), "|" + refused},
	{logOf(8, "stderr", refused), "|" + refused},
	{logOf(20, "stderr", refused), ""},
	{stderr(refused + ", continuing"), "|" + refused + ", continuing"},
	{stderr("WARN connection refused\nFATAL cart 7"), "|FATAL cart 7|WARN connection refused"},
	{logOf(3, "stderr", refused) + stderr("FATAL cart 7"), "|FATAL cart 7"},
	{logOf(1, "stderr", refused) + stderr("FATAL cart 7"), "|" + refused + "|FATAL cart 7"},
	{stderr(refused + "\nthe ledger is off by one"), "|" + refused + "|the ledger is off by one"},
	{stderr(refused + "\nERROR disk is full"), "|" + refused + "|ERROR disk is full"},
	{logOf(2, "stderr", "FATAL disk is full") + stderr(requests), "DiskFull|FATAL disk is full"},
}

func TestOfExitChoosesLinesAndClass(t *testing.T) {
	for _, c := range exits {
		w := OfExit([]byte(c[0]), 1, crashed)
		if got := strings.Join(slices.Insert(w.Lines, 0, string(w.Class)), "|"); got != c[1] {
			t.Errorf("the words of %q are %q, want %q", c[0], got, c[1])
		}
		for _, code := range []int32{137, 143} {
			if got := OfExit([]byte(c[0]), code, crashed); !reflect.DeepEqual(got, Words{}) {
				t.Errorf("the words after exit code %d are %+v, want none", code, got)
			}
		}
	}
}

// merges returns each sequence of the lines of a and b that keeps the order of both.
func merges(a, b []string) (all []string) {
	if len(a) == 0 || len(b) == 0 {
		return []string{strings.Join(slices.Concat(a, b), "")}
	}
	for _, rest := range merges(a[1:], b) {
		all = append(all, a[0]+rest)
	}
	for _, rest := range merges(a, b[1:]) {
		all = append(all, b[0]+rest)
	}
	return all
}

// The runtime reads stdout and stderr separately, and the API does not name the stream of a line.
func TestErrorOfInitdbOutranksItsBannerInEachOrder(t *testing.T) {
	const (
		banner = `The files belonging to this database system will be owned by user "app".
This user must also own the server process.

The database cluster will be initialized with locale "C".
The default database encoding has accordingly been set to "SQL_ASCII".
The default text search configuration will be set to "english".

Data page checksums are disabled.
`
		want    = `initdb: error: directory "/data" exists but is not empty`
		details = `
initdb: detail: It contains a lost+found directory, perhaps due to it being a mount point.
initdb: hint: Using a mount point directly as the data directory is not recommended.
Create a subdirectory under the mount point.`
	)
	lines := func(stream, text string) []string { return slices.Collect(strings.Lines(logOf(0, stream, text))) }
	for out, err := range map[string]string{"stdout": "stderr", "output": "output"} {
		for _, log := range merges(lines(out, banner), lines(err, want+details)) {
			if w := OfExit([]byte(log), 1, crashed); len(w.Lines) == 0 || w.Lines[0] != want || w.Class != "" {
				t.Fatalf("the words of\n%sare %+v, want %q without a class", log, w, want)
			}
		}
	}
}

func TestDemandStaysTheQuote(t *testing.T) {
	const workers, secret = "WORKERS must be a number between 1 and 64", "JWT_SECRET must be at least 32 characters long"
	for log, want := range map[string]string{
		logOf(0, "stdout", workers):                                 workers,
		stderr(secret + "\nerror Command failed with exit code 1."): secret,
	} {
		if w := OfExit([]byte(log), 1, crashed); len(w.Lines) == 0 || w.Lines[0] != want {
			t.Errorf("the words of %q are %q, want %q first", log, w.Lines, want)
		}
	}
}

func TestHarmlessErrorGivesNoClassToAnotherOne(t *testing.T) {
	for log, want := range map[string]Class{
		"chown: /data: Operation not permitted\nError: license has expired":                    "",
		"cat: extra.env: No such file or directory\nERROR migration 12 is dirty":               "",
		"bash: warning: setlocale: cannot change locale: No such file\nunknown command serv":   "",
		"open .env: no such file or directory\nunsupported driver pg":                          "",
		"ERROR order 7 has no owner\nERROR failed to flush traces: connection refused":         "",
		"FATAL license has expired\n" + refused:                                                "",
		refused + "\nFATAL license has expired":                                                "",
		refused + "\nFATAL the cache is needed":                                                "ConnectionRefused",
		refused + "\nFATAL startup failed":                                                     "ConnectionRefused",
		"FATAL cannot read the orders\nconnection refused":                                     "ConnectionRefused",
		"ERROR order 7 has no owner\nFATAL disk is full\nERROR order 8 has not been delivered": "DiskFull",
	} {
		if got := OfExit([]byte(stderr(log)), 1, crashed).Class; got != want {
			t.Errorf("the class of %q is %q, want %q", log, got, want)
		}
	}
}

func TestEndReturnsTheLastLines(t *testing.T) {
	if got, want := End([]byte(stderr("a\nb\n\nc\nd\n--"))), []string{"b", "c", "d"}; !slices.Equal(got, want) {
		t.Errorf("the end is %q, want %q", got, want)
	}
}

func TestLastLinesKeepTheirEnd(t *testing.T) {
	log := []byte(logOf(1, "stderr", "\x1b[31mbegin "+strings.Repeat("x", 500)+" end\x1b[0m"))
	relayed, _ := relayedWords(append([]byte(stderr("Child (7) Panic at: noon")), log...), 7)
	for name, lines := range map[string][]string{"End": End(log), "LastBefore": LastBefore(log, 1, crashed), "Relayed": relayed} {
		if got := strings.Join(lines, "|"); !regexp.MustCompile(`^begin x+\.\.\.x+ end$`).MatchString(got) {
			t.Errorf("%s returns %q, want the line without its middle and its colors", name, got)
		}
	}
}

func TestDocumentHasAnExampleOfEachClass(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/error-classes.md")
	required.NoError(t, err)
	for _, class := range allClasses() {
		_, rest, _ := strings.Cut(string(page), "| "+class.Text()+" | `"+string(class)+"` | `")
		if example, _, _ := strings.Cut(rest, "`"); ClassOf(example) != class {
			t.Errorf("the example %q has the class %q, want %s", example, ClassOf(example), class)
		}
	}
}

func TestSimilarWordsHaveNoClass(t *testing.T) {
	for _, text := range []string{
		"KeyError: 'price'", "KeyError: 'EUR'", "user 7: not found", "cannot read /etc/eacces", "name is required",
		"syntax error at or near SELECT", "invalid value for timeout", "ENOSPC: limit of file watchers reached",
		"unknown user 17 in order 12",
	} {
		if got := ClassOf(text); got != "" {
			t.Errorf("%q has the class %s, want none", text, got)
		}
	}
}

// costly contains lines that make much work.
var costly = map[string]string{
	"short":   "x error",
	"phrases": strings.Repeat("file not must error ", 50),
	"traces":  "x " + strings.Repeat("/a", 100) + ".js:Error:in ': : [BUG] ",
	"JSON":    strings.Repeat(`{"err":`, 5000) + "1" + strings.Repeat("}", 5000),
}

func filled(text string, size int) []byte {
	return []byte(strings.Repeat(stderr(text), size/len(stderr(text))))
}

// Each line that is examined allocates, so this also limits the time without a clock.
func TestMemoryDoesNotGrowWithTheLog(t *testing.T) {
	const limit = 32 << 20
	log := filled(costly["JSON"], 16<<20)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	OfExit(log, 1, crashed)
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > limit {
		t.Errorf("16 MiB of log allocate %d bytes, want at most %d", got, limit)
	}
}

func BenchmarkOfExit(b *testing.B) {
	for name, text := range costly {
		log := filled(text, 16<<20)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				OfExit(log, 1, crashed)
			}
		})
	}
}

func FuzzOfExit(f *testing.F) {
	for _, c := range exits {
		f.Add(c[0], c[1])
	}
	f.Add("", "*** Caught signal (Bus error) **")
	f.Add("", "mysqld got signal 11 ;")
	f.Add("", `{"level":"error","msg":"a\nb\n\tat c"}`)
	f.Fuzz(func(t *testing.T, log, text string) {
		w := OfExit([]byte(log+stderr(text)), 1, crashed)
		invalid := func(l string) bool {
			return l == "" || len(l) > logline.MaxLine+len("...") || strings.Contains(l, "\n")
		}
		if len(w.Lines) > maxLines || slices.ContainsFunc(w.Lines, invalid) || w.Before < 0 {
			t.Errorf("the words are %+v, want at most three short lines", w)
		}
		if w.Class != "" && w.Class.Text() == "" {
			t.Errorf("the class is %q, want one of the list", w.Class)
		}
		if signal := OfExit([]byte(stderr(text)), AfterReport, crashed).Signal; signal != "" && !logtrace.IsSignal(signal) {
			t.Errorf("the signal is %q, want one that bugs raise", signal)
		}
		End(FromAPI([]byte(log)))
		if all := []byte(log + stderr(text)); len(Tail(all)) > tailLines || len(w.Why(all)) > 2 {
			t.Errorf("Tail returns %q and Why %q, want at most ten and two lines", Tail(all), w.Why(all))
		}
		relayedWords([]byte("Child (7"+relayedBegin+log), 7)
	})
}
