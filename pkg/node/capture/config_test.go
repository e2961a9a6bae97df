// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestMissingFieldsHaveDefaults(t *testing.T) {
	c, err := DecodeConfig([]byte(`{"spool": "/var/coredump/.spool", "deadline": "30s", "procFiles": ["maps"]}`))
	must(t, err)
	want := DefaultConfig()
	want.Spool = "/var/coredump/.spool"
	want.Deadline = Duration(30 * time.Second)
	want.ProcFiles = []string{"maps"}
	if !reflect.DeepEqual(*c, want) {
		t.Errorf("DecodeConfig = %+v, want %+v", *c, want)
	}
	b, err := c.Encode()
	must(t, err)
	if again, err := DecodeConfig(b); err != nil || !reflect.DeepEqual(again, c) {
		t.Errorf("%s became %+v, %v", b, again, err)
	}
}

// corepipe can have another version than the node handler.
func TestFieldNamesOfConfigStay(t *testing.T) {
	c := DefaultConfig()
	c.Spool = "/spool"
	c.EnvironValues = true
	c.Forward = "core"
	b, err := c.Encode()
	must(t, err)
	fields := map[string]any{}
	must(t, json.Unmarshal(b, &fields))
	want := []string{"answerSlots", "answerTimeout", "cutSize", "deadline", "environValues", "forward", "maxConcurrent",
		"maxSize", "minFreeBytes", "minFreeInodes", "procFiles", "spool", "spoolBytes", "spoolEntries", "stallTimeout", "version"}
	if got := slices.Sorted(maps.Keys(fields)); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestInvalidConfigIsRefused(t *testing.T) {
	for _, c := range []string{
		``, `{`, `[]`, `{}`, `{"spool": "relative"}`, `{"spool": "/"}`, `{"spool": "/a/../b"}`, `{"spool": "/a"} {}`,
		`{"spool": "/a", "maxSize": 0}`, `{"spool": "/a", "cutSize": -1}`, `{"spool": "/a", "deadline": "0s"}`, `{"spool": "/a", "deadline": "2h"}`,
		`{"spool": "/a", "deadline": 5}`, `{"spool": "/a", "answerTimeout": "1h"}`, `{"spool": "/a", "maxConcurrent": 0}`,
		`{"spool": "/a", "answerSlots": -1}`, `{"spool": "/a", "forward": "` + strings.Repeat("x", 129) + `"}`,
	} {
		if got, err := DecodeConfig([]byte(c)); err == nil {
			t.Errorf("%.100s was decoded as %+v", c, got)
		}
	}
}

func TestUnknownFieldsAreIgnored(t *testing.T) {
	c, err := DecodeConfig([]byte(`{"spool": "/a", "maxSize": 5, "newField": {"a": 1}, "procFiles": ["maps", "timens_offsets"]}`))
	if err != nil || c.MaxSize != 5 {
		t.Errorf("DecodeConfig = %+v, %v; want a MaxSize of 5", c, err)
	}
}

func FuzzConfigurationOfCorepipe(f *testing.F) {
	c := DefaultConfig()
	c.Spool = "/spool"
	b, err := c.Encode()
	must(f, err)
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := DecodeConfig(b)
		if err != nil {
			return
		}
		if err := c.Validate(); err != nil {
			t.Error(err)
		}
		if l := c.Limits; l.Deadline <= 0 || l.MaxSize <= 0 {
			t.Errorf("accepted limits = %+v, want a positive deadline and size", l)
		}
	})
}
