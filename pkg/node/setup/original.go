// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"example.io/coredump/pkg/node/capture/forward"
)

// OriginalFile is the name of the file in Settings.Dir that contains the Original.
const OriginalFile = "original.json"

// Original contains the settings of the host before the installation.
type Original struct {
	// BootID identifies the boot in which Values were read.
	BootID string `json:"bootID"`
	Values Values `json:"values"`
	// OwnValues contains the values that this program has set since that boot, oldest first. It
	// distinguishes them from values that the host has set.
	OwnValues map[Sysctl][]string `json:"ours"`
	// Restoring is true once Values are being restored.
	Restoring bool `json:"restoring,omitempty"`
	// Lost is true if this program had set core_pattern, but no original values were saved. Values
	// then contains the defaults of the kernel.
	Lost bool `json:"lost,omitempty"`
}

// handler returns the core_pattern with which dumps are forwarded to the previous core handler. It
// returns "" if only the kernel can deliver dumps to that handler. apply replaces such a handler
// only with force.
func (o *Original) handler() string {
	pattern, _ := forward.Equivalent(o.Values[CorePattern])
	return pattern
}

func (o *Original) clone() Original {
	c := *o
	c.Values = maps.Clone(o.Values)
	c.OwnValues = map[Sysctl][]string{}
	for k, values := range o.OwnValues {
		c.OwnValues[k] = slices.Clone(values)
	}
	return c
}

// load returns the saved original settings, or nil if the file is missing or invalid; see
// Original.Lost.
func (s *Settings) load() (*Original, error) {
	b, err := os.ReadFile(filepath.Join(s.Dir, OriginalFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the backup of the original kernel settings: %w", err)
	}
	o := &Original{}
	if json.Unmarshal(b, o) != nil || o.BootID == "" {
		return nil, nil
	}
	if _, known := o.Values[CorePattern]; !known {
		return nil, nil
	}
	return o, nil
}

func (s *Settings) save(o Original) error {
	b, err := json.MarshalIndent(o, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the backup of the original kernel settings: %w", err)
	}
	return s.writeFile(OriginalFile, append(b, '\n'))
}
