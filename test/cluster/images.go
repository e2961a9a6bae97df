// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"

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
		return n.LoadImage(ctx, pauseImage, image.Image{Files: map[string]string{"pause": n.Assets.Pause}})
	}
	program := n.Cluster.file("pause")
	source := filepath.Join(n.Cluster.Dir, "pause.go")
	if err := os.WriteFile(source, []byte(pauseSource), 0o600); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-o", program, source)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GO111MODULE=off", "GOARCH="+n.Machine.Architecture())
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build pause: %w: %s", err, out)
	}
	return n.LoadImage(ctx, pauseImage, image.Image{Files: map[string]string{"pause": program}})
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
