// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corpus

import (
	_ "embed"
	"fmt"
	"regexp"

	"sigs.k8s.io/yaml"
)

//go:embed expected.yaml
var expectedYAML []byte

// Expected is the content of expected.yaml.
type Expected struct {
	Errors    map[string]Error `json:"errors"`
	Scenarios []Scenario       `json:"scenarios"`
}

// Error describes the texts that name an error.
type Error struct {
	// Says must match the sentence of the crash.
	Says *regexp.Regexp `json:"says"`
	// Not must not match it. It can be nil.
	Not *regexp.Regexp `json:"not"`
}

// Scenario is the script scenarios/NAME.sh.
type Scenario struct {
	Name string `json:"name"`
	// Root is set if the script runs as root.
	Root bool `json:"root"`
	// Restarts is set if the pod has the restart policy Always, so that an exit code is a crash.
	Restarts bool `json:"restarts"`
	// Memory is the memory limit of the container, such as 64Mi, or "".
	Memory string `json:"memory"`
	// Small is set if make e2e runs the script. It must need only the packages in
	// hack/external/corpus/small.txt, and crash in the same way each time.
	Small  bool    `json:"small"`
	Causes []Cause `json:"causes"`
}

// Cause is a way in which a scenario crashes its program.
type Cause struct {
	// Name is the value of $CAUSE in the script.
	Name string `json:"name"`
	// Error is a key of Expected.Errors.
	Error string `json:"error"`
	// Function matches the right function. It is nil if that function has no name.
	Function *regexp.Regexp `json:"function"`
	// Not matches functions that must not be blamed. It can be nil.
	Not *regexp.Regexp `json:"not"`
}

// Load returns the content of expected.yaml.
func Load() (*Expected, error) {
	e := &Expected{}
	if err := yaml.UnmarshalStrict(expectedYAML, e); err != nil {
		return nil, fmt.Errorf("read expected.yaml: %w", err)
	}
	for _, s := range e.Scenarios {
		for _, c := range s.Causes {
			if e.Errors[c.Error].Says == nil {
				return nil, fmt.Errorf("read expected.yaml: the error %q of %s is not in the list of errors", c.Error, s.Name)
			}
		}
	}
	return e, nil
}
