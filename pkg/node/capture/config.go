// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/node/capture/process"
)

// Names of files in the directory of corepipe.
const (
	// ConfigFile contains the Config.
	ConfigFile = "corepipe.json"
	// LogTimeFile has the time of the last line of corepipe in the kernel log as its modification
	// time.
	LogTimeFile = ".corepipe-complained"
	// TestFile is used by package selfcheck.
	TestFile = ".crash-test"
)

// Config is the configuration of corepipe. The node handler writes it to ConfigFile, and uses the
// same configuration for the socket.
type Config struct {
	// Version is the version of the node handler.
	Version string `json:"version"`
	// Spool is the absolute path of the spool on the host.
	Spool string `json:"spool"`
	// PodUID is the UID of the pod of the node handler, as in cgroup.ID. It is empty outside of a
	// pod.
	PodUID string `json:"podUID,omitempty"`

	Limits

	// AnswerTimeout is the maximum time to wait for the decision of the node handler. AnswerSlots
	// is the number of crashes that can wait for longer than ShortAnswerTimeout at the same time.
	// It must be well below kernel.core_pipe_limit, because the kernel drops crashes above that.
	AnswerTimeout Duration `json:"answerTimeout"`
	AnswerSlots   int      `json:"answerSlots"`
	// MaxConcurrent is the maximum number of concurrent captures on the node.
	MaxConcurrent int `json:"maxConcurrent"`

	// ProcFiles are the files of /proc/<pid> that are stored with a dump; see
	// process.Files. EnvironValues includes the values of environment variables, not only their
	// names.
	ProcFiles     []string `json:"procFiles"`
	EnvironValues bool     `json:"environValues,omitempty"`

	// Forward is the core_pattern of the previous core handler, which gets crashes outside of pods.
	// If it is empty, these are dropped.
	Forward string `json:"forward,omitempty"`
}

// ShortAnswerTimeout is the time for which each crash can wait for its decision. A node handler
// with enough CPU needs a few milliseconds. On a full node, it can need seconds.
const ShortAnswerTimeout = Duration(500 * time.Millisecond)

// DefaultConfig returns the defaults of the node handler. They also replace fields that the file of
// another version lacks. Spool has no default. The node handler calculates MinFreeBytes from the
// size of the disk, and for corepipe also AnswerTimeout and AnswerSlots.
func DefaultConfig() Config {
	return Config{
		MaxSize:       512 << 30,
		CutSize:       64 << 20,
		MaxBytes:      64 << 30, // of the whole spool
		MaxEntries:    4096,
		MinFreeInodes: 10_000,
		Deadline:      Duration(10 * time.Minute),
		StallTimeout:  Duration(time.Minute),
		AnswerTimeout: ShortAnswerTimeout,
		AnswerSlots:   32,
		MaxConcurrent: 8,
		ProcFiles:     slices.Clone(process.DefaultFiles),
	}
}

// DecodeConfig parses and validates a configuration. Missing fields have their defaults. Unknown
// fields are ignored, because during an upgrade or downgrade corepipe can run with the
// configuration of another version.
func DecodeConfig(b []byte) (*Config, error) {
	c := DefaultConfig()
	err := json.Unmarshal(b, &c)
	if err == nil {
		err = c.Validate()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", ConfigFile, err)
	}
	return &c, nil
}

// Encode validates the configuration and returns the content of ConfigFile.
func (c *Config) Encode() ([]byte, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	b, err := json.MarshalIndent(c, "", "  ")
	return append(b, '\n'), err
}

// maxHeld is the maximum for the time limits: no configuration holds a crashed process for longer.
const maxHeld = Duration(time.Hour)

// Validate returns an error that describes all invalid fields.
func (c *Config) Validate() error {
	check := func(ok bool, what string, value any) error {
		if ok {
			return nil
		}
		return fmt.Errorf("%s, not %v", what, value)
	}
	errs := []error{
		check(filepath.IsAbs(c.Spool) && filepath.Clean(c.Spool) == c.Spool && c.Spool != "/" &&
			!strings.ContainsRune(c.Spool, 0), "spool must be an absolute path", c.Spool),
		check(c.MaxSize > 0, "maxSize must be positive", c.MaxSize),
		check(c.CutSize >= 0, "cutSize must not be negative", c.CutSize),
		check(c.MaxBytes >= 0, "spoolBytes must not be negative", c.MaxBytes),
		check(c.MaxEntries >= 0, "spoolEntries must not be negative", c.MaxEntries),
		check(c.MinFreeBytes >= 0, "minFreeBytes must not be negative", c.MinFreeBytes),
		check(c.MinFreeInodes >= 0, "minFreeInodes must not be negative", c.MinFreeInodes),
		check(c.Deadline > 0 && c.Deadline <= maxHeld, "deadline must be positive and at most 1h", c.Deadline),
		check(c.StallTimeout > 0 && c.StallTimeout <= maxHeld,
			"stallTimeout must be positive and at most 1h", c.StallTimeout),
		check(c.AnswerTimeout >= 0 && c.AnswerTimeout <= c.Deadline,
			"answerTimeout must be between 0 and the deadline", c.AnswerTimeout),
		check(c.AnswerSlots >= 0 && c.AnswerSlots <= 1024, "answerSlots must be from 0 to 1024", c.AnswerSlots),
		check(c.MaxConcurrent > 0 && c.MaxConcurrent <= 1024, "maxConcurrent must be from 1 to 1024", c.MaxConcurrent),
		check(len(c.Forward) <= 128, "forward must be a core_pattern of at most 128 bytes", c.Forward),
	}
	return errors.Join(errs...)
}
