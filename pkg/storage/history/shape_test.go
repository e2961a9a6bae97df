// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"errors"
	"runtime"
	"strings"
	"testing"

	"example.io/coredump/pkg/storage"
)

func TestOversizedHistoryIsRejectedBeforeItIsDecoded(t *testing.T) {
	list := func(value string, n int) string { return "[" + strings.Repeat(value+",", n-1) + value + "]" }
	group := func(fields string) string { return `[{"metadata": {"name": "a\"]\\"}, ` + fields + `}]` }
	for groups, want := range map[string]string{
		list(`{"metadata":{"name":"a"}}`, 100_000):                                          "more than 1000 groups",
		list(`{"crashes":[]}`, 100_000):                                                     "more than 1000 groups",
		group(`"crashes": ` + list(`""`, 1_200_000)):                                        "IDs of crashes",
		group(`"status": {"versions": ` + list(`{}`, 1_000_000) + `}`):                      "values",
		group(`"status": {"versions": ` + list(`{}`, 900_000) + `}`):                        `"versions" has more than 50 values`,
		group(`"status": {"VERSIONS": ` + list(`null`, 900_000) + `}`):                      `"VERSIONS" has more than 50 values`,
		group(`"status": {"frames": ` + list(`{}`, 900_000) + `}`):                          `"frames" has more than 50 values`,
		group(`"status": {"nodes": ` + list(`{}`, 900_000) + `}`):                           `"nodes" has more than 50 values`,
		group(`"status": {"days": ` + list(`{}`, 900_000) + `}`):                            `"days" has more than 366 values`,
		group(`"metadata": {"managedFields": ` + list(`{}`, 900_000) + `}`):                 `"managedFields" has more than 50 values`,
		group(`"metadata": {"labels": {` + strings.Repeat(`"a":"",`, 900_000) + `"b":""}}`): `"labels" has more than`,
		group(`"hours": {` + strings.Repeat(`"a":1,`, 900_000) + `"b":1}`):                  `"hours" has more than 366 values`,
		group(`"earlier": ` + list(`""`, 900_000)):                                          `"earlier" has more than 50 values`,
		group(`"crashes": ` + list(`""`, 900_000)):                                          "IDs of crashes are too short",
		list(`{"status": {"versions": `+list(`{}`, 900)+`}}`, 1000):                         `"versions" has more than 50 values`,
		strings.Repeat("[", 900_000):                                                        "nested",
	} {
		data := []byte(`{"version": 1, "groups": ` + groups + `}`)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := decode(data)
		runtime.ReadMemStats(&after)
		if !errors.Is(err, storage.ErrCorrupt) || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: got %v, want an error with %q", groups, err, want)
		}
		if used := after.TotalAlloc - before.TotalAlloc; used > uint64(len(data)) {
			t.Errorf("%.80s: %d bytes were allocated for %d bytes of JSON", groups, used, len(data))
		}
	}
}

func TestShapeIgnoresTextInStrings(t *testing.T) {
	const data = `{"groups": [{"text": "f<a, b>[\"crashes\": {", "crashes": ["1", "2", "3"]}, {}], "others": ["4", "5"]}`
	if got, want := shapeOf([]byte(data)), (shape{groups: 1, ids: 3, values: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
