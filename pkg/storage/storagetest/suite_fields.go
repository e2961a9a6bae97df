// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storagetest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"example.io/coredump/pkg/storage"
)

// endOfList contains the fields that a list omits if it has no more entries, or if its names are
// not encoded. No client can notice that they are missing.
var endOfList = []string{"<Contents", "<CommonPrefixes", "<EncodingType", "<Blob", "<BlobPrefix", "<NextMarker",
	`"items"`, `"prefixes"`, `"nextPageToken"`}

// missingFields repeats each operation once for each field of its responses, without that field.
func missingFields(t *testing.T, f faulty) {
	for i := range *Transfer().PageSize + 1 {
		Put(t, f.direct, fmt.Sprintf("ns/%d/key", i), []byte("core"))
	}
	for name, operation := range operations(t.Context(), f) {
		var fields sync.Map
		f.ChangeResponses(func(resp *http.Response) {
			for _, field := range fieldsOf(resp) {
				fields.Store(field, true)
			}
		})
		want, err := operation()
		if err != nil {
			t.Fatalf("%s with complete responses: %v", name, err)
		}
		for key := range fields.Range {
			field := fmt.Sprint(key)
			var responses atomic.Int64
			f.ChangeResponses(func(resp *http.Response) {
				if responses.Add(1) <= 8 { // an upload would repeat its parts for minutes
					removeField(resp, field)
				}
			})
			if got, err := operation(); err == nil && got != want && !slices.Contains(endOfList, field) {
				t.Errorf("%s without %s returns %q, want an error or %q", name, field, got, want)
			}
		}
	}
}

// operations returns calls of a bucket. Their results omit ETags and checksums, which are optional.
func operations(ctx context.Context, b storage.Bucket) map[string]func() (string, error) {
	describe := func(o storage.Object) string { return fmt.Sprintln(o.Key, o.Size, o.LastModified) }
	put := func(data []byte) func() (string, error) {
		return func() (string, error) {
			obj, err := b.Put(ctx, "other/key", Stream(data), storage.PutOptions{})
			return fmt.Sprintln(obj.Key, obj.Size), err
		}
	}
	return map[string]func() (string, error){
		"Put":          put(Bytes(100)),
		"Put in parts": put(Bytes(5*mib + 1)),
		"List":         func() (string, error) { return joined(b.List(ctx, "ns/", ""), describe) },
		"ListDirs":     func() (string, error) { return joined(b.ListDirs(ctx, "ns/", ""), strconv.Quote) },
		"Ping":         func() (string, error) { return "", b.Ping(ctx) },
		"Delete": func() (string, error) {
			failed, err := b.Delete(ctx, "other/absent")
			return fmt.Sprint(failed), err
		},
		"Stat": func() (string, error) {
			obj, err := b.Stat(ctx, "ns/0/key")
			return describe(obj), err
		},
		"Open": func() (string, error) {
			data, err := storage.ReadObject(ctx, b, "ns/0/key", "", 100)
			return string(data), err
		},
	}
}

func joined[T any](list iter.Seq2[T, error], describe func(T) string) (string, error) {
	var all strings.Builder
	for item, err := range list {
		if err != nil {
			return "", err
		}
		all.WriteString(describe(item))
	}
	return all.String(), nil
}

// fieldName matches the beginning of an element of XML, and a word of JSON.
var fieldName = regexp.MustCompile(`<\w+|"[a-z]\w*"`)

// fieldsOf returns the names of the headers, and of the fields in the body.
func fieldsOf(resp *http.Response) []string {
	body, _ := io.ReadAll(resp.Body)
	_ = resp.Body.Close()
	resp.Body = io.NopCloser(bytes.NewReader(body))
	fields := fieldName.FindAllString(string(body), -1)
	for name := range resp.Header {
		fields = append(fields, name)
	}
	return fields
}

// removeField removes a header, or renames a field of the body without changing its length.
func removeField(resp *http.Response, field string) {
	resp.Header.Del(field)
	if !fieldName.MatchString(field) {
		return
	}
	name := strings.Trim(field, `<"`)
	body, _ := io.ReadAll(resp.Body)
	_ = resp.Body.Close()
	body = regexp.MustCompile(`(</?|")`+name+`([ />]|":)`).ReplaceAll(body, []byte("${1}_"+name[1:]+"${2}"))
	resp.Body = io.NopCloser(bytes.NewReader(body))
}
