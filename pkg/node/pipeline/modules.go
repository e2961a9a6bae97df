// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"golang.org/x/sys/unix"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish/modules"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
)

// matchedFiles describes the files that the tracer has matched to their mappings, and when; see
// stacktrace.Report. It is zero if there is no report.
type matchedFiles struct {
	at        time.Time
	buildIDs  []string
	withoutID []stacktrace.CodeFile
	order     []corefile.Module // the most important one first
}

// sort moves the files that a debugger needs most to the front, because a limit can end the upload.
// digests contains the IDs of the files without a build ID, by the address of their module.
func (m matchedFiles) sort(files []modules.File, digests map[uint64]string) {
	importance := map[string]int{}
	for i, module := range slices.Backward(m.order) { // a file can have several modules
		importance[cmp.Or(digests[module.Start], module.BuildID)] = len(m.order) - i
	}
	slices.SortStableFunc(files, func(a, b modules.File) int { return importance[b.BuildID] - importance[a.BuildID] })
}

// maxFiles returns the number of mapped files that the node handler keeps open for one crash. All
// crashes together must not use up its descriptors: up to 64 are being captured, and 32 each wait
// for the upload of their programs and of their debug files.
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
// the container active. If store is true, the executable and the libraries may be stored first.
// That can take seconds. It leaves the debug files to Ended.
func (h *Handler) releaseFiles(s *session, store bool) {
	var programs []modules.File
	for _, f := range h.takeModules(s, store) {
		if storage.IsDebugID(f.BuildID) {
			s.debugFiles = append(s.debugFiles, f)
		} else {
			programs = append(programs, f)
		}
	}
	if programs != nil {
		h.opts.StoreModules(programs)
	}
}

// takeModules is like releaseFiles, but returns the files to store. The caller closes them.
func (h *Handler) takeModules(s *session, store bool) (found []modules.File) {
	h.mu.Lock()
	files := s.files
	s.files = nil
	h.mu.Unlock()
	if store && len(files) > 0 && !s.matched.at.IsZero() {
		found, files = h.selectModules(s, files)
	}
	// Closing the last descriptor of a deleted file can take long. Other crashes must not wait.
	corestack.CloseFiles(files)
	return found
}

// selectModules returns the executable and the libraries if they may be stored, and the other
// files.
func (h *Handler) selectModules(s *session, files []corestack.File) (found []modules.File, others []corestack.File) {
	owner, ok := h.moduleOwner(s)
	if !ok {
		return nil, files
	}
	// The tracer can have more files than the session, and its output is not trusted.
	withoutID := slices.DeleteFunc(s.matched.withoutID, func(f stacktrace.CodeFile) bool {
		return f.Index < 0 || f.Index >= len(files)
	})
	sums := h.saveDigests(s, files, withoutID)
	take := func(i int, id string, hashed bool) {
		if id != "" && files[i].File != nil {
			m := storage.Module{Namespace: owner.Namespace, NamespaceUID: owner.NamespaceUID, BuildID: id, Hashed: hashed}
			found = append(found, modules.File{Module: m, File: files[i].File})
			files[i].File = nil
		}
	}
	for i := range min(len(files), len(s.matched.buildIDs)) {
		take(i, s.matched.buildIDs[i], false)
	}
	digests := map[uint64]string{}
	for i, sum := range sums {
		take(withoutID[i].Index, sum, true)
		digests[withoutID[i].Start] = sum
	}
	s.matched.sort(found, digests)
	return found, slices.DeleteFunc(files, func(f corestack.File) bool { return f.File == nil })
}

// saveDigests adds the digests of the selected files to the crash context. It returns the result of
// modules.Hash, or nil if it cannot save them, because no debugger could then find the files.
func (h *Handler) saveDigests(s *session, files []corestack.File, selected []stacktrace.CodeFile) []string {
	contents := make([]modules.Content, len(selected))
	for i, f := range selected {
		contents[i] = files[f.Index].File
	}
	sums := modules.Hash(s.ctx, contents, s.matched.at)
	digests := make([]contextarchive.Digest, len(selected))
	for i, f := range selected {
		digests[i] = contextarchive.Digest{Start: f.Start, Executable: f.Executable, SHA256: sums[i]}
	}
	err := h.withEntry(s.crash.Entry, func(e *spool.Entry) error {
		return e.WriteFile(spool.ContextDir+"/"+contextarchive.DigestsFile, contextarchive.EncodeDigests(digests))
	})
	if err != nil {
		klog.FromContext(s.ctx).Info("[coredump] Failed to save the digests of programs; storing only those with a build ID",
			"dump", s.crash.Entry, "err", err)
		return nil
	}
	return sums
}
