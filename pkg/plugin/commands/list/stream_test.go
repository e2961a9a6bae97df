// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestWatchOfGroupsPrintsAnObjectForEachChange(t *testing.T) {
	for _, format := range []string{"--output=json", "--facts"} {
		c := clustertest.New(t, Command)
		c.TooLarge = "big"
		c.Group("a", "parse", 1, time.Minute)
		c.Group("b", "load", 5, time.Hour)
		ctx, cancel := context.WithCancel(t.Context())
		lists := 0
		c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
			if strings.HasSuffix(r.URL.Path, "/crashgroups") {
				switch lists++; lists {
				case 3:
					c.Groups[0].Status.Count++
				case 5:
					cancel()
				}
			}
			return false
		}
		code := c.RunIn(ctx, "list", "--group", "--watch", "-A", "--sort-by=name", format)
		cancel()
		var got []string
		for objects := json.NewDecoder(&c.Out); objects.More(); {
			var g v1alpha1.CrashGroup
			if err := objects.Decode(&g); err != nil {
				t.Fatal(err)
			}
			got = append(got, fmt.Sprint(g.Kind, " ", g.Name, " ", g.Status.Count))
		}
		want := []string{"CrashGroup a 1", "CrashGroup b 5", "CrashGroup a 2"}
		if code != 0 || !slices.Equal(got, want) || !strings.Contains(c.Err.String(), "big") {
			t.Errorf("%s prints %q and exits with %d, want %q, 0 and a warning about big:\n%s", format, got, code, want, &c.Err)
		}
	}
}
