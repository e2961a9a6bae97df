// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"errors"

	"golang.org/x/sys/unix"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish/modules"
	"example.io/coredump/pkg/storage"
)

// maxFiles returns the number of mapped files that the node handler keeps open for one crash. All
// crashes together must not use up its descriptors: up to 64 are being captured, and 32 wait for
// the upload of their modules.
func maxFiles() int {
	const crashes, minFiles = 128, 250
	var limit unix.Rlimit
	_ = unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) // never fails
	return int(max(minFiles, min(limit.Cur/crashes, corestack.MaxFiles)))
}

// Opened adds mapped files of the process, for stack traces and for the upload of modules. If there
// are too many, it keeps the first ones, which have the same indexes as their build IDs.
func (h *Handler) Opened(crash *ipc.Request, files []corestack.File) {
	h.mu.Lock()
	if s := h.sessions[crash.Entry]; s != nil {
		n := min(len(files), h.maxFiles-len(s.files))
		s.files = append(s.files, files[:n]...)
		files = files[n:]
	}
	h.mu.Unlock()
	corestack.CloseFiles(files)
}

// moduleOwner returns the container for which the executable and the libraries of the process are
// stored, and false if they are not stored. All users who can read the dumps of the namespace can
// then read them. Therefore, the pod must be identified, and the user of the process must have had
// access to the files. moduleOwner waits for the identity for at most retryTimeout, because a busy
// node does not know a new container at once. The files cannot stay open for a whole outage.
func (h *Handler) moduleOwner(s *session) (identity.Container, bool) {
	if s.crash.Meta.Privileged() {
		return identity.Container{}, false
	}
	c, err := h.confirmedContainer(s)
	wanted := h.opts.Admitter.StoresModules(c.AdmissionPod())
	if wanted && errors.Is(err, identity.ErrUnavailable) {
		klog.FromContext(s.ctx).Info("[coredump] Did not store the programs of a crashed process, because its pod or its settings are unknown; will retry after the next crash",
			"dump", s.crash.Entry, "err", err)
	}
	return c, wanted && err == nil && c.NamespaceUID != ""
}

// releaseFiles closes the mapped files of the process, because open files keep the file systems of
// the container active. If store is true, those with a build ID may be stored first.
func (h *Handler) releaseFiles(s *session, store bool) {
	h.mu.Lock()
	files := s.files
	s.files = nil
	h.mu.Unlock()
	if store && len(files) > 0 {
		files = h.storeModules(s, files)
	}
	// Closing the last descriptor of a deleted file can take long. Other crashes must not wait.
	corestack.CloseFiles(files)
}

// storeModules passes the mapped files with a build ID to Options.StoreModules, which closes them,
// if they may be stored. It returns the others.
func (h *Handler) storeModules(s *session, files []corestack.File) (others []corestack.File) {
	owner, ok := h.moduleOwner(s)
	if !ok {
		return files
	}
	var found []modules.File
	for i, f := range files {
		if i < len(s.buildIDs) && s.buildIDs[i] != "" {
			m := storage.Module{Namespace: owner.Namespace, NamespaceUID: owner.NamespaceUID, BuildID: s.buildIDs[i]}
			found = append(found, modules.File{Module: m, File: f.File})
		} else {
			others = append(others, f)
		}
	}
	h.opts.StoreModules(found)
	return others
}
