// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bytes"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"k8s.io/klog/v2"
	"k8s.io/klog/v2/ktesting"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// wantStored checks that Put stores the data with the algorithm.
func wantStored(t *testing.T, s *imitation, b *Bucket, data []byte, algorithm string) {
	t.Helper()
	obj, err := b.Put(t.Context(), "key", bytes.NewReader(data), storage.PutOptions{})
	if err != nil || !strings.HasPrefix(obj.Checksum, algorithm+":") {
		t.Fatalf("Put of %d bytes returns the checksum %q, %v; want %s", len(data), obj.Checksum, err, algorithm)
	}
	if !bytes.Equal(storagetest.Read(t, &s.objects, "key"), data) {
		t.Errorf("the store has other data than the %d bytes that were sent", len(data))
	}
}

func TestUnsupportedDefaultChecksumIsReplacedByMD5(t *testing.T) {
	for name, q := range map[string]quirks{"Ceph 18": ceph18, "Swift": swift, "later Swift": laterSwift} {
		t.Run(name, func(t *testing.T) {
			const writers = 3
			s, _ := imitate(t, q)
			var begun, done sync.WaitGroup
			begun.Add(writers)
			var seen sync.Map
			b := answering(t, func(w http.ResponseWriter, r *http.Request) {
				if _, again := seen.LoadOrStore(r.Method+r.URL.Path, true); !again && r.Header.Get("If-None-Match") != "" {
					begun.Done()
					begun.Wait() // so all writers begin with the default
				}
				s.ServeHTTP(w, r)
			})
			log := ktesting.NewLogger(t, ktesting.NewConfig(ktesting.BufferLogs(true)))
			for i := range writers {
				done.Go(func() {
					key := fmt.Sprint("record-", i)
					obj, err := b.Put(klog.NewContext(t.Context(), log), key, strings.NewReader(key), ifAbsent)
					if got := s.objects.Content()[key]; err != nil || got != key || !strings.HasPrefix(obj.Checksum, "md5:") {
						t.Errorf("Put stores %q with the checksum %q, %v; want %q with md5", got, obj.Checksum, err, key)
					}
				})
			}
			done.Wait()
			if text := log.GetSink().(ktesting.Underlier).GetBuffer().String(); strings.Count(text, "md5") != 1 {
				t.Errorf("the log is %q, want one line about md5", text)
			}
			wantStored(t, s, b, storagetest.Bytes(6*mib), "md5")
		})
	}
}

func TestUploadInPartsSucceedsWithMD5AtSecondAttempt(t *testing.T) {
	data := storagetest.Bytes(6 * mib)
	for name, q := range map[string]quirks{"Swift": swift, "later Swift": laterSwift, "only parts": {misspellsCRC: true}} {
		t.Run(name, func(t *testing.T) {
			s, b := imitate(t, q)
			_, err := b.Put(t.Context(), "key", bytes.NewReader(data), storage.PutOptions{})
			if !errors.Is(err, storage.ErrUnavailable) || errors.Is(err, storage.ErrRefused) {
				t.Errorf("the first Put returns %v, want a temporary error", err)
			}
			wantStored(t, s, b, data, "md5")
		})
	}
}

// With a switch to md5, each node would send its first large core twice.
func TestGarageKeepsDefaultChecksum(t *testing.T) {
	s, b := imitate(t, garage)
	wantStored(t, s, b, storagetest.Bytes(6*mib), "crc64nvme")
}

func TestRepeatedCompletionNeedsNoChecksum(t *testing.T) {
	for name, c := range map[string]struct {
		element string // in the answer to the repeated request
		want    error
	}{
		"no checksum":    {"", nil},
		"wrong checksum": {"<ChecksumCRC64NVME>AAAAAAAAAAA=</ChecksumCRC64NVME>", storage.ErrCorrupt},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := imitate(t, quirks{})
			var completions atomic.Int32
			b := answering(t, func(w http.ResponseWriter, r *http.Request) {
				switch {
				case operation(r) != "complete":
					s.ServeHTTP(w, r)
				case completions.Add(1) == 1:
					s.ServeHTTP(httptest.NewRecorder(), r)
					panic(http.ErrAbortHandler) // the answer is lost
				default:
					fmt.Fprintf(w, `<CompleteMultipartUploadResult><ETag>"%x-2"</ETag>%s</CompleteMultipartUploadResult>`,
						md5.Sum(nil), c.element)
				}
			})
			data := storagetest.Bytes(6 * mib)
			if _, err := b.Put(t.Context(), "core", bytes.NewReader(data), storage.PutOptions{}); !errors.Is(err, c.want) {
				t.Errorf("Put returns %v, want %v", err, c.want)
			}
			if !bytes.Equal(storagetest.Read(t, &s.objects, "core"), data) || completions.Load() != 2 {
				t.Errorf("after %d completions, the store lacks the data that was sent", completions.Load())
			}
			wantStored(t, s, b, data[:100], "crc64nvme")
		})
	}
}

// With md5, checkCompleted could never succeed on a store that compares Content-MD5 before
// If-None-Match.
func TestRepeatedCompletionWithMD5IsNotChecked(t *testing.T) {
	s, _ := imitate(t, quirks{})
	var completions atomic.Int32
	first := httptest.NewRecorder()
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		switch op := operation(r); {
		case op == "put":
			fail(w, http.StatusBadRequest, "BadDigest")
		case op != "complete":
			s.ServeHTTP(w, r)
		case completions.Add(1) == 1:
			s.ServeHTTP(first, r)
			panic(http.ErrAbortHandler) // the answer is lost
		default:
			s.mu.Lock()
			defer s.mu.Unlock()
			_, _ = first.Body.WriteTo(w)
		}
	})
	opts := b.store.opts
	opts.Checksum = "md5"
	wantStored(t, s, open(t, opts), storagetest.Bytes(11*mib), "md5")
	if n := completions.Load(); n != 2 {
		t.Errorf("Put sends %d completions, want 2", n)
	}
}

// A store that was killed during the first request can confirm the second one without an object.
func TestRepeatedCompletionWithoutAnObjectFails(t *testing.T) {
	s, _ := imitate(t, quirks{})
	var completions atomic.Int32
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case operation(r) != "complete":
			s.ServeHTTP(w, r)
		case completions.Add(1) == 1:
			panic(http.ErrAbortHandler)
		default:
			fmt.Fprintf(w, `<CompleteMultipartUploadResult><ETag>"%x-2"</ETag></CompleteMultipartUploadResult>`, md5.Sum(nil))
		}
	})
	data := storagetest.Bytes(6 * mib)
	if _, err := b.Put(t.Context(), "core", bytes.NewReader(data), storage.PutOptions{}); !errors.Is(err, storage.ErrUnavailable) {
		t.Errorf("Put returns %v, want ErrUnavailable", err)
	}
	wantStored(t, s, b, data[:100], "crc64nvme")
}

func TestCheckOfACompletionWritesNothing(t *testing.T) {
	b := open(t, options(t, storagetest.StartS3(t)))
	p := &parts{store: b.store, checksum: algorithms[0], name: new("core")}
	if err := p.checkCompleted(t.Context()); !errors.Is(err, storage.ErrUnavailable) {
		t.Errorf("without an object, the check returns %v, want ErrUnavailable", err)
	}
	if _, err := b.Put(t.Context(), "core", strings.NewReader("whole"), storage.PutOptions{IfAbsent: true}); err != nil {
		t.Fatalf("Put returns %v, want that the check has written no object", err)
	}
	if err := p.checkCompleted(t.Context()); err != nil || string(storagetest.Read(t, b, "core")) != "whole" {
		t.Errorf("with an object, the check returns %v, want nil and the unchanged object", err)
	}
}

func TestUploadKeepsItsChecksumDuringSwitch(t *testing.T) {
	s, _ := imitate(t, quirks{})
	other, _ := imitate(t, ceph18)
	var b *Bucket
	b = answering(t, func(w http.ResponseWriter, r *http.Request) {
		switch operation(r) {
		case "put":
			other.ServeHTTP(w, r)
			return
		case "create":
			if _, err := b.Put(t.Context(), "small", strings.NewReader("x"), storage.PutOptions{}); err != nil {
				t.Error(err)
			}
		}
		s.ServeHTTP(w, r)
	})
	wantStored(t, s, b, storagetest.Bytes(6*mib), "crc64nvme")
	wantStored(t, s, b, storagetest.Bytes(6*mib), "md5")
}

func TestOtherFailuresDoNotSwitchChecksum(t *testing.T) {
	for name, c := range map[string]struct {
		inURL  string
		answer func(http.ResponseWriter)
		want   error
	}{
		"checksum in the URL": {"&checksum=crc64nvme", func(http.ResponseWriter) {}, storage.ErrInvalid},
		"another checksum":    {"", func(w http.ResponseWriter) { w.Header().Set(crcHeader, "AAAA") }, storage.ErrCorrupt},
		"mismatch in Garage":  {"", func(w http.ResponseWriter) { fail(w, 400, "InvalidDigest") }, storage.ErrCorrupt},
		"another refusal":     {"", func(w http.ResponseWriter) { fail(w, 501, "NotImplemented") }, storage.ErrRefused},
		"website":             {"", func(w http.ResponseWriter) { w.Header().Set("ETag", `W/"2-ok"`) }, storage.ErrInvalid},
	} {
		t.Run(name, func(t *testing.T) {
			endpoint := answering(t, func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get(crcHeader) == "" {
					t.Error("a request has no crc64nvme, want no switch")
				}
				data, _ := io.ReadAll(r.Body)
				w.Header().Set("ETag", fmt.Sprintf(`"%x"`, md5.Sum(data)))
				c.answer(w)
			}).store.opts.Endpoint
			b, err := Driver.Open(t.Context(), &url.URL{Scheme: "s3", Host: "bucket", RawQuery: "endpoint=" + endpoint + c.inURL})
			if err != nil {
				t.Fatal(err)
			}
			for range 2 {
				_, err := b.Put(t.Context(), "key", strings.NewReader("core"), storage.PutOptions{})
				storagetest.IsError(t, err, c.want, "key")
			}
		})
	}
}
