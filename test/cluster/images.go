// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	reference "github.com/google/go-containerregistry/pkg/name"

	"example.io/coredump/hack/images/image"
)

// LoadImage imports an image into the container runtime, so that no registry is needed. The name
// includes the tag. If the image exists, LoadImage does not replace it. It is safe for concurrent
// use.
func (n *Node) LoadImage(ctx context.Context, name string, i image.Image) error {
	n.importing.Lock()
	defer n.importing.Unlock()
	if slices.Contains(n.images, name) {
		return nil
	}
	return n.load(ctx, name, i)
}

// ReplaceImage is like LoadImage, but moves the tag of an image that is already loaded.
func (n *Node) ReplaceImage(ctx context.Context, name string, i image.Image) error {
	n.importing.Lock()
	defer n.importing.Unlock()
	return n.load(ctx, name, i)
}

func (n *Node) load(ctx context.Context, name string, i image.Image) error {
	i.Uncompressed = true
	i.Architecture = n.Machine.Architecture()
	archive := n.Cluster.file("image.tar")
	defer os.Remove(archive)
	tag, err := reference.NewTag(name)
	if err == nil {
		err = image.WriteArchive(archive, []reference.Tag{tag}, i)
	}
	if err == nil {
		err = n.importArchive(ctx, archive)
	}
	if err != nil {
		return fmt.Errorf("image %s: %w", name, err)
	}
	n.images = append(n.images, name)
	return nil
}

// RemoveImage removes an image that LoadImage has loaded, under all its names.
func (n *Node) RemoveImage(ctx context.Context, name string) error {
	n.importing.Lock()
	defer n.importing.Unlock()
	list, err := output(n.ctr(ctx, "--namespace=k8s.io", "images", "list"))
	if err != nil {
		return err
	}
	digests := map[string]string{} // by name
	for line := range strings.Lines(string(list)) {
		if columns := strings.Fields(line); len(columns) > 2 {
			digests[columns[0]] = columns[2]
		}
	}
	args := []string{"--namespace=k8s.io", "images", "remove", "--sync"}
	for other, digest := range digests {
		if digest == digests[name] {
			args = append(args, other)
		}
	}
	n.images = slices.DeleteFunc(n.images, func(loaded string) bool { return loaded == name })
	_, err = output(n.ctr(ctx, args...))
	return err
}

// LoadPrograms builds and loads the images of the project in a version, from the programs in bin.
// On Guest it loads only the node handler; see DeployChart. The programs for another processor are
// in a subdirectory with its name.
func (n *Node) LoadPrograms(ctx context.Context, bin, version string) error {
	architecture := n.Machine.Architecture()
	if architecture != runtime.GOARCH {
		bin = filepath.Join(bin, architecture)
	}
	for _, p := range image.Programs {
		if n.Machine == Guest && p.Name != "nodehandler" {
			continue
		}
		i, err := p.Image(bin, architecture, image.Source{Version: version})
		if err == nil {
			err = n.LoadImage(ctx, image.Registry+"/"+p.Name+":"+version, i)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) importArchive(ctx context.Context, archive string) error {
	file, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer file.Close()
	args := []string{"--namespace=k8s.io", "images", "import"}
	if n.Machine == Local {
		// containerd 1.6 has no other way, and no flag.
		if help, _ := n.ctr(ctx, "images", "import", "--help").Output(); bytes.Contains(help, []byte("--local")) {
			args = append(args, "--local")
		}
	}
	cmd := n.ctr(ctx, append(args, "-")...)
	cmd.Stdin = file
	_, err = output(cmd)
	return err
}

// ctr returns a command of the client of containerd.
func (n *Node) ctr(ctx context.Context, args ...string) *exec.Cmd {
	program := filepath.Join(n.Assets.Containerd, "ctr")
	return n.Machine.Command(ctx, append([]string{program, "--address=" + criSocket}, args...)...)
}

// loadPause builds and loads the image of the pause container, which holds the namespaces of a pod.
func (n *Node) loadPause(ctx context.Context) error {
	if n.Assets.Pause != "" {
		return n.LoadImage(ctx, PauseImage, image.Image{Files: map[string]string{"pause": n.Assets.Pause}})
	}
	pause, err := Pause(ctx, n.Cluster.Dir, n.Machine.Architecture())
	if err != nil {
		return err
	}
	return n.LoadImage(ctx, PauseImage, pause)
}

// Pause compiles the program of PauseImage in dir, and returns the image.
func Pause(ctx context.Context, dir, architecture string) (image.Image, error) {
	program := filepath.Join(dir, "pause")
	if err := os.WriteFile(program+".go", []byte(pauseSource), 0o600); err != nil {
		return image.Image{}, err
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-o", program, program+".go")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GO111MODULE=off", "GOARCH="+architecture)
	if out, err := cmd.CombinedOutput(); err != nil {
		return image.Image{}, fmt.Errorf("build pause: %w: %s", err, out)
	}
	return image.Image{Files: map[string]string{"pause": program}}, nil
}

// Busybox returns an image with the busybox of this machine, under the names of these commands.
func Busybox(ctx context.Context, commands ...string) (image.Image, error) {
	files, err := Programs(ctx, "busybox")
	if err != nil {
		return image.Image{}, err
	}
	for _, name := range commands {
		if files["bin/"+name], err = exec.LookPath("busybox"); err != nil {
			return image.Image{}, err
		}
	}
	return image.Image{Files: files}, nil
}

// QuickStartImage is the image of the store in the Helm chart.
const QuickStartImage = "docker.io/versity/versitygw:v1.8.0"

// QuickStart returns a replacement for QuickStartImage with the server in COREDUMP_QUICKSTART. It
// has busybox, like Alpine, the base of the real image.
func QuickStart(ctx context.Context) (image.Image, error) {
	s3server := os.Getenv("COREDUMP_QUICKSTART")
	if s3server == "" {
		return image.Image{}, errors.New("COREDUMP_QUICKSTART is not set: hack/test-env.sh quickstart")
	}
	i, err := Busybox(ctx, "sh", "rm", "mkdir")
	if err != nil {
		return i, err
	}
	i.Files["s3server"] = s3server
	i.Entrypoint = []string{"/s3server"}
	return i, nil
}

const pauseSource = `package main

import (
	"os"
	"os/signal"
	"syscall"
)

func main() {
	end := make(chan os.Signal, 1)
	signal.Notify(end, os.Interrupt, syscall.SIGTERM)
	<-end
}
`
