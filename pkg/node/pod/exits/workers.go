// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"time"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/node/pod/memoryusage"
)

// nextKill returns the oldest OOM kill in a container that is not finished, and old enough to show
// whether the container has survived it. It omits a kill of which the time is unknown.
func (w *Watcher) nextKill(c Container) (memoryusage.Increase, bool) {
	for _, k := range w.Memory.Increases(c.ID) {
		dated := !k.Undated || k.Time.Sub(c.Created) < podexit.ShortRun
		if dated && time.Since(k.Time) > memoryusage.KillTime && k.Count > w.finishedKills(c.ContainerID) {
			return k, true
		}
	}
	return memoryusage.Increase{}, false
}

// workerExit returns the exit of the process that a result of nextKill has ended. It returns nil if
// the kill explains the end of the container, which has the record then. s must be newer than k.
func (w *Watcher) workerExit(c Container, s *runtimeapi.ContainerStatus, k memoryusage.Increase) *Exit {
	endedSoon := s.FinishedAt > 0 && time.Unix(0, s.FinishedAt).Sub(k.Time) <= memoryusage.KillTime
	if endedSoon && crash.ExitError(s.ExitCode, crash.OOMKilled) == crash.OutOfMemory {
		return nil
	}
	e := w.newExit(c, &runtimeapi.ContainerStatus{
		ExitCode: lastwords.Killed, Reason: crash.OOMKilled, StartedAt: s.StartedAt, FinishedAt: k.Time.UnixNano(),
		LogPath: s.LogPath, Resources: s.Resources,
	})
	e.Ending = v1alpha1.EndingWorkerKilled
	e.Kills = k.Count
	return e
}

// finishedKills returns the value of the counter oom_kill up to which kills are finished.
func (l *Ledger) finishedKills(id string) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.note(id).Kills
}
