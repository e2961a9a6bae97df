// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package podcontext collects the files of the crash context: the pod, the status of the container
// and the end of its log. A Gatherer collects them during the crash or soon after it, before the
// pod and its logs are deleted.
//
// Tenants control the size of pods, and a pod can need thirty times its size in memory while it is
// decoded and encoded. A Gatherer therefore limits the size of pods, and collects the files for one
// crash at a time.
package podcontext

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/storage/contextarchive"
)

const (
	// maxObject is the maximum encoded size of a pod or a container status in bytes. Most pods are
	// smaller than 32 KiB.
	maxObject = 256 << 10
	// maxJSON is the maximum size of pod.json and container.json in bytes.
	maxJSON = 2 << 20
	// podTimeout is the timeout of the request for the pod. Other crashes wait during that time.
	podTimeout = 5 * time.Second
)

// Options configure a Gatherer.
type Options struct {
	// API is the client for core/v1 of kube-apiserver. It may be nil.
	API rest.Interface
	// Runtime may be nil.
	Runtime Runtime
	Logs    Logs
	// EnvValues adds the values of environment variables to pod.json. They often contain secrets.
	EnvValues bool
	// Cmdline adds commands, their arguments and the HTTP headers of probes to pod.json. They can
	// contain secrets, too.
	Cmdline bool
}

// Gatherer collects the context of crashes. It is safe for concurrent use.
type Gatherer struct {
	Options
	// slot is a semaphore that allows one collection at a time.
	slot chan struct{}
}

// New returns a Gatherer.
func New(o Options) *Gatherer { return &Gatherer{o, make(chan struct{}, 1)} }

// Gather returns the available files:
//
//   - the pod from the API, or a summary of it
//   - the status of the container from the runtime, or from the pod
//   - the end of the log of the container
//
// If it returns an error, some files are missing, but the returned ones are valid. id is the cgroup
// of the crashed process, c the identity of its container. Concurrent calls wait for each other.
func (g *Gatherer) Gather(ctx context.Context, id cgroup.ID, c identity.Container) ([]contextarchive.File, error) {
	select {
	case g.slot <- struct{}{}:
		defer func() { <-g.slot }()
	case <-ctx.Done():
		return nil, fmt.Errorf("wait until the crash contexts of other dumps are collected: %w", context.Cause(ctx))
	}
	var files []contextarchive.File
	var failed []error
	add := func(name string, data []byte, err error) {
		if err == nil && name != contextarchive.LogFile && len(data) > maxJSON {
			err = fmt.Errorf("the file has %d bytes: at most %d are allowed", len(data), maxJSON)
		}
		if err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", name, err))
		}
		if err == nil && len(data) > 0 {
			files = append(files, contextarchive.File{Name: name, Data: data})
		}
	}
	pod, err := g.pod(ctx, c)
	if err != nil {
		failed = append(failed, fmt.Errorf("%s: %w", contextarchive.PodFile, err))
	}
	gone := pod == nil && err == nil
	tooLarge := errors.Is(err, errTooLarge)
	// Users who can read a dump may not have access to its namespace object.
	c.NamespaceLabels = maps.Clone(c.NamespaceLabels)
	maps.DeleteFunc(c.NamespaceLabels, func(key, _ string) bool { return !strings.HasPrefix(key, identity.AnnotationPrefix) })
	data, err := g.podJSON(pod, summary{Gone: gone, TooLarge: tooLarge, Container: c})
	add(contextarchive.PodFile, data, err)
	data, err = g.containerJSON(ctx, id, c, pod)
	add(contextarchive.ContainerFile, data, err)
	data, err = g.Logs.tail(id, c)
	add(contextarchive.LogFile, data, err)
	return files, errors.Join(failed...)
}
