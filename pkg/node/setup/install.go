// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/corestack"
)

// Install copies corepipe from source to the host, together with its configuration, and with the
// corestack in the directory of source. It returns the core_pattern for apply. Without corestack,
// the node handler finds the stack traces.
//
// Each version has its own file name. Install changes nothing if the programs and the configuration
// are already installed.
func (s *Settings) Install(source string, config []byte) (pattern string, err error) {
	if err := createDir(s.Dir); err != nil {
		return "", err
	}
	if err := s.checkExecutable(); err != nil {
		return "", err
	}
	corepipe, err := openProgram(source)
	if err != nil {
		return "", err
	}
	defer corepipe.Close()
	name := "corepipe-" + corepipe.sum[:12]
	if pattern, err = PipePattern(filepath.Join(s.HostDir, name)); err != nil {
		return "", err
	}
	stack, err := openProgram(corestack.PathFor(source))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	if err == nil {
		defer stack.Close()
	}
	return pattern, s.withLock(func() error {
		if err := s.removeTemporary(); err != nil {
			return err
		}
		// corepipe needs the other files, so they are written first.
		old, err := os.ReadFile(filepath.Join(s.Dir, capture.ConfigFile))
		if err != nil || string(old) != string(config) {
			if err := s.writeFile(capture.ConfigFile, config); err != nil {
				return err
			}
		}
		if stack != nil {
			if err := s.copyProgram(corestack.PathFor(name), stack); err != nil {
				return err
			}
		}
		return s.copyProgram(name, corepipe)
	})
}

// program is a program to install.
type program struct {
	*os.File
	sum string // SHA-256
}

func openProgram(name string) (*program, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("open the program to install (--corepipe): %w", err)
	}
	sum, err := digest(f)
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("read the program to install (--corepipe): %w", err)
	}
	return &program{f, sum}, nil
}

// copyProgram installs a program, unless it is intact. A running program is not overwritten, but
// replaced by a new file.
func (s *Settings) copyProgram(name string, p *program) error {
	if s.isIntact(name, p.sum) {
		return nil
	}
	if _, err := p.Seek(0, io.SeekStart); err != nil {
		return fmt.Errorf("read the program to install (--corepipe): %w", err)
	}
	return s.writeFileFrom(name, p, 0o755)
}

// installed reports whether the program of the pattern is installed on the host.
func (s *Settings) installed(pattern string) bool {
	st, err := os.Lstat(filepath.Join(s.Dir, programIn(pattern)))
	return err == nil && st.Mode().IsRegular() && st.Mode().Perm()&0o100 != 0
}

// prune removes installed programs, except those of the given patterns and of the active one. The
// caller also passes the previous pattern, because the kernel may be about to run its program. A
// running program can be removed: its file exists until it ends.
func (s *Settings) prune(patterns ...string) error {
	return s.withLock(func() error {
		active, err := s.read(CorePattern)
		if err != nil {
			return err
		}
		keep := map[string]bool{}
		for _, p := range append(patterns, active) {
			corepipe := programIn(p)
			keep[corepipe] = true
			keep[corestack.PathFor(corepipe)] = true
		}
		programs, _, err := s.list()
		if err != nil {
			return err
		}
		for _, name := range programs {
			if !keep[name] {
				if err := s.remove(name); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// isIntact reports whether the installed program has the expected mode and SHA-256.
func (s *Settings) isIntact(name, sum string) bool {
	f, err := os.OpenFile(filepath.Join(s.Dir, name), os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil || !st.Mode().IsRegular() || st.Mode().Perm() != 0o755 {
		return false
	}
	got, err := digest(f)
	return err == nil && got == sum
}

func digest(r io.Reader) (string, error) {
	hash := sha256.New()
	_, err := io.Copy(hash, r)
	return hex.EncodeToString(hash.Sum(nil)), err
}
