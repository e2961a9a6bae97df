// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package uninstall

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"example.io/coredump/pkg/node/setup"
)

// These names are also in the script of the init container node-setup, in the manifests.
const (
	// coreTemplate follows the dump directory in the core_pattern that node-setup sets.
	coreTemplate = "core-%e-%t-%p-%s"
	// savedPatternFile contains the earlier core_pattern and a newline. It is next to the socket,
	// where only root can write, and a reboot removes it.
	savedPatternFile = "core_pattern"
)

// restoreFilePattern restores the core_pattern that node-setup has replaced by a file in the dump
// directory dir, or prints why it keeps the current one. It prints nothing if there is nothing to
// restore.
func (o *options) restoreFilePattern(out io.Writer, dir string) error {
	sysctl := filepath.Join(o.procSys, string(setup.CorePattern))
	data, err := os.ReadFile(sysctl)
	if err != nil {
		return fmt.Errorf("read kernel setting: %w", err)
	}
	current, _, _ := strings.Cut(string(data), "\n")
	own := current == filepath.Join(dir, coreTemplate)

	saved := filepath.Join(o.hostRoot, filepath.Dir(o.socket), savedPatternFile)
	data, err = os.ReadFile(saved)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the earlier core_pattern: %w", err)
	}
	// The pattern can be empty. Without the newline, node-setup has failed to write the file.
	earlier, known := strings.CutSuffix(string(data), "\n")

	switch {
	case own && known:
		if err := os.WriteFile(sysctl, data, 0o644); err != nil {
			return fmt.Errorf("restore core_pattern %q: %w", earlier, err)
		}
		fmt.Fprintf(out, "Restored %s to %q\n", setup.CorePattern, earlier)
	case own:
		fmt.Fprintf(out, kept+"core_pattern %q: no earlier one is saved; a reboot restores the node's own\n", current)
	case known && current != earlier:
		fmt.Fprintf(out, kept+"core_pattern %q: another program has set it\n", current)
	}
	return removeEmpty(saved)
}
