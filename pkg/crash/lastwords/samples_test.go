// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"example.io/coredump/pkg/stacktrace/logline"
	"example.io/coredump/test/required"
)

// sample is the log of a real program, with its labels; see testdata/README.md.
type sample struct {
	Failure string
	Run     int
	Exit    int32
	End     time.Time
	// Need contains the numbers of the lines of which each one says why. A silent end has none.
	Need []int
	// Classes are those that are right.
	Classes []string
	log     []byte
}

// labelOf contains the classes that have another name in the labels.
var labelOf = map[Class]string{"WrongProcessor": "wrong architecture", "InvalidCertificate": "certificate", "DamagedData": "bad data"}

func readSamples(t *testing.T, name string) (all []sample) {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name + ".tar.zst")
	required.NoError(t, err)
	decoder, err := zstd.NewReader(bytes.NewReader(data))
	required.NoError(t, err)
	defer decoder.Close()
	files := map[string][]byte{}
	for archive := tar.NewReader(decoder); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		required.NoError(t, err)
		files[header.Name], err = io.ReadAll(archive)
		required.NoError(t, err)
	}
	var labels map[string]sample
	required.NoError(t, json.Unmarshal(files["labels.json"], &labels))
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		s := labels[name]
		s.log = files[name]
		all = append(all, s)
	}
	return all
}

// explainedBy reports whether the words contain a needed line.
func (s sample) explainedBy(w Words) bool {
	return slices.ContainsFunc(logline.Messages(logline.Last(s.log, len(s.log))), func(m *logline.Message) bool {
		return slices.Contains(s.Need, m.Index+1) && slices.Contains(w.Lines, m.Short())
	})
}

type score struct{ failures, right, silent, blamed, rightClass, wrongClass int }

func grade(t *testing.T, samples []sample, words func(sample) Words) (got score) {
	classes := map[string]Class{}
	for _, s := range samples {
		w := words(s)
		if s.Run > 1 {
			if w.Class != classes[s.Failure] {
				t.Errorf("two runs of %s have the classes %q and %q, want one group", s.Failure, classes[s.Failure], w.Class)
			}
			continue
		}
		classes[s.Failure] = w.Class
		switch {
		case len(s.Need) == 0:
			got.silent++
			got.blamed += min(len(w.Lines), 1)
		case s.explainedBy(w):
			got.failures++
			got.right++
		default:
			got.failures++
			t.Logf("%s: %q lacks one of the lines %d", s.Failure, w.Lines, s.Need)
		}
		switch {
		case w.Class == "":
		case slices.Contains(s.Classes, w.Class.Text()), slices.Contains(s.Classes, labelOf[w.Class]):
			got.rightClass++
		default:
			got.wrongClass++
			t.Logf("%s: the class is %s, not one of %q", s.Failure, w.Class, s.Classes)
		}
	}
	return got
}

func TestExitsOfRealProgramsAreExplained(t *testing.T) {
	streams := regexp.MustCompile(`(?m)^(\S+) std...`)
	readers := map[string]func(s sample) Words{
		"node": func(s sample) Words { return OfExit(s.log, s.Exit, s.End) },
		"pods/log": func(s sample) Words {
			return OfExit(FromAPI(streams.ReplaceAll(s.log, []byte("$1"))), s.Exit, s.End.Truncate(time.Second))
		},
	}
	for name, want := range map[string]score{
		"open":  {failures: 81, right: 81, silent: 12, blamed: 1, rightClass: 70, wrongClass: 1},
		"other": {failures: 19, right: 19, silent: 1, blamed: 1, rightClass: 10},
	} {
		samples := readSamples(t, name)
		for reader, words := range readers {
			got := grade(t, samples, words)
			t.Logf("%s, %s: %+v", name, reader, got)
			if got.failures != want.failures || got.silent != want.silent || got.right < want.right ||
				got.blamed > want.blamed || got.rightClass < want.rightClass || got.wrongClass > want.wrongClass {
				t.Errorf("%s, read by %s: the score is %+v, want %+v or better", name, reader, got, want)
			}
		}
	}
}

// Most silent ends were kills, for which OfExit does not read the log.
func TestSilentEndsHaveNoCauseWithAnotherExitCode(t *testing.T) {
	for _, s := range readSamples(t, "open") {
		if len(s.Need) > 0 {
			continue
		}
		if w, trace := OfExit(s.log, 1, s.End), Trace(s.log, s.End); w.Class != "" || trace != nil {
			t.Errorf("%s has the words %+v and the trace %v, want no class and no trace", s.Failure, w, trace)
		}
	}
}
