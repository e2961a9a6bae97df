// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/storage/storagetest"
)

// interruptions is the number of uploads that each test interrupts.
const interruptions = 5

// The test kills the node handler repeatedly during uploads. After the last start, the store must
// contain every dump exactly once.
func TestKilledNodeHandlerStoresEachDumpOnce(t *testing.T) {
	t.Parallel()
	t.Run("file", func(t *testing.T) {
		testKills(t, "file://"+t.TempDir(), nil, 1<<20)
	})
	t.Run("s3", func(t *testing.T) {
		s3 := storagetest.StartS3(t)
		testKills(t, s3.URL("dumps")+"&part-size=5Mi&concurrency=1", s3.Env(), 11<<20) // three parts
	})
}

func testKills(t *testing.T, url string, env []string, size int) {
	d := &dumps{dir: t.TempDir()}
	start := func() *process {
		h := startProcess(t, env, "--store="+url, "--workers=2", "--compression=none", "--settle=10ms", d.dir)
		h.eventually(t, "the node handler has started", func() bool { return strings.Contains(h.output(), "Starting") })
		return h
	}
	// Kill the node handler within twice the duration of an upload.
	d.add(t, 0, size)
	h := start()
	started := time.Now()
	h.eventually(t, "the dump is uploaded", func() bool { return len(d.remaining(t)) == 0 })
	duration := time.Since(started)
	h.kill()

	rnd := newRand(t)
	kills := 0
	hits := 0
	existed := 0
	before := 0
	for ; hits < interruptions && kills < 20*interruptions; kills++ {
		d.add(t, kills+1, size/2+rnd.IntN(size/2))
		h := start()
		time.Sleep(time.Duration(rnd.Int64N(int64(2 * duration))))
		h.kill()
		existed += strings.Count(h.output(), "already")
		now := coresWithoutRecord(t, url)
		for _, err := range openStore(t, url).Uploads(t.Context()) {
			must(t, err)
			now++
		}
		if now > before {
			hits++
			before = now
		}
	}
	left := len(d.remaining(t))
	h = start()
	h.eventually(t, "all dumps are uploaded", func() bool { return len(d.remaining(t)) == 0 })
	existed += strings.Count(h.output(), "already")
	t.Logf("%d kills: %d during an upload, %d between commit and removal; %d dumps remained on the node", kills, hits, existed, left)
	if hits == 0 {
		t.Error("no kill interrupted an upload")
	}
	d.check(t, url)
}

// The test kills the S3 server repeatedly during uploads.
func TestDumpsSurviveKilledStore(t *testing.T) {
	t.Parallel()
	s3 := storagetest.StartS3(t)
	url := s3.URL("dumps") + "&part-size=5Mi&concurrency=1&timeout=1s&attempts=1"
	d := &dumps{dir: t.TempDir()}
	h := startProcess(t, s3.Env(), "--store="+url, "--workers=2", "--compression=none", "--settle=10ms", "--retry-max-backoff=200ms", d.dir)
	failures := func() int { return strings.Count(h.output(), "Failed to upload dump") }
	rnd := newRand(t)
	for n := range interruptions {
		d.add(t, 2*n, 5<<20+rnd.IntN(6<<20))
		time.Sleep(time.Duration(rnd.Int64N(int64(200 * time.Millisecond))))
		s3.Stop()
		before := failures()
		d.add(t, 2*n+1, 5<<20+rnd.IntN(6<<20))
		h.eventually(t, "an upload fails", func() bool { return failures() > before })
		s3.Start()
	}
	h.eventually(t, "all dumps are uploaded", func() bool { return len(d.remaining(t)) == 0 })
	d.check(t, s3.URL("dumps"))
}

// newRand returns a random number generator, and logs its seed.
func newRand(t *testing.T) *rand.Rand {
	t.Helper()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}
