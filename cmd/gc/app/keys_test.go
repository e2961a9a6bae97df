// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// answer is an error of Amazon S3.
type answer struct {
	status int
	code   string
}

var disabledKey = answer{http.StatusBadRequest, "KMS.DisabledException"}

// err returns the driver's error for the answer.
func (a answer) err(t *testing.T) error {
	t.Helper()
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("list-type") { // a denial can also mean that the object is missing
			fmt.Fprint(w, "<ListBucketResult><Contents><Key>key</Key><Size>1</Size><ETag>1</ETag>",
				"<LastModified>", now.Format(time.RFC3339), "</LastModified></Contents></ListBucketResult>")
			return
		}
		w.WriteHeader(a.status)
		fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", a.code)
	}))
	server.Start()
	(&storagetest.S3{}).SetenvOf(t, "id", "secret")
	b, err := drivers.Open(t.Context(), "s3://bucket?attempts=1&endpoint="+server.URL)
	required.NoError(t, err)
	_, err = b.Open(t.Context(), "key", "", 0, -1)
	return err
}

// failsFor returns a fault for one operation with one key.
func failsFor(op storagetest.Op, key string, err error) func(storagetest.Op, string) error {
	return func(o storagetest.Op, k string) error {
		if o == op && k == key {
			return err
		}
		return nil
	}
}

func TestUnreadableDescriptionCostsNoOtherCore(t *testing.T) {
	for a, continues := range map[answer]bool{
		disabledKey:                                         true,
		{http.StatusForbidden, "AccessDenied"}:              true,
		{http.StatusForbidden, "InvalidObjectState"}:        true,
		{http.StatusForbidden, "SignatureDoesNotMatch"}:     false,
		{http.StatusInternalServerError, "InternalError"}:   false,
		{http.StatusServiceUnavailable, "SlowDown"}:         false,
		{http.StatusBadRequest, "ThrottlingException"}:      false,
		{http.StatusBadRequest, "KMS.ThrottlingException"}:  false,
		{http.StatusBadRequest, "KMS.KMSInternalException"}: false,
	} {
		t.Run(a.code, func(t *testing.T) {
			e := newEnvironment(t, "a", "b", "c")
			for _, name := range []string{"a/web/main", "b/web/main", "c/web/main"} {
				e.dumpLoop(name, 2, 3*time.Hour)
				for _, k := range e.dumpLoop(name, 2, time.Hour) {
					e.markAsFile(k, time.Hour)
				}
			}
			oldest := e.dump("b/web/main", 20*day, 10)
			e.wantRemoved(nil, exitDone) // counts the crashes while they can be read
			e.fault = failsFor(storagetest.OpOpen, oldest.Record(), a.err(t))
			flags := []string{"--max-per-container=2", "--max-delete-percent=100"}
			if !continues {
				e.wantRemoved(flags, exitUnavailable)
				return
			}
			e.wantRemoved(flags, exitDone, oldest)
			e.contains(e.log, "Failed to read the descriptions of some dumps")
			e.contains(e.log, a.code)
		})
	}
}

// If gc took the error for a missing permission, each run would remove half of the dumps.
func TestWrongLimitRemovesNothingWithADisabledKey(t *testing.T) {
	e := newEnvironment(t)
	all := e.oldDumps(40, 10)
	disabled := disabledKey.err(t)
	e.fault = func(op storagetest.Op, key string) error {
		readsDump := op == storagetest.OpOpen && !strings.HasPrefix(key, "_")
		if readsDump || op == storagetest.OpPut {
			return disabled
		}
		return nil
	}
	for range 3 {
		e.want(e.run("--max-age=1h"), exitIncomplete, all...)
	}
}

const beginningKey = history.Prefix + "kube-system.json"

func TestFailedRenewalOfTheBeginningChangesNothing(t *testing.T) {
	for _, fault := range []error{nil, storage.ErrDenied, storage.ErrCredentials, storage.ErrFull, storage.ErrUnavailable, errors.New("disabled key")} {
		e := newEnvironment(t, "shop")
		e.podCrash("shop", day)
		e.put(beginningKey, `{"maxAgeSeconds":31536000}`, 40*day)
		e.fault = failsFor(storagetest.OpPut, beginningKey, fault)
		e.want(e.run(), exitDone)
		files := e.files()
		if files[firstHistory] == "" {
			t.Errorf("with the error %v, gc saves no history, want one:\n%s", fault, e.log)
		}
		if renewed := strings.Contains(files[beginningKey], "since"); renewed != (fault == nil) {
			t.Errorf("with the error %v, the beginning is %s; want its date in it only without an error", fault, files[beginningKey])
		}
	}
}
