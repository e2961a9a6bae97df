// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import "testing"

var refusalLogs = map[Refusal][]string{
	ExecDenied: {
		"exec /usr/sbin/httpd: operation not permitted",
		"standard_init_linux.go:228: exec user process caused: operation not permitted",
		"exec container process `/httpd`: Operation not permitted",
		"/entrypoint.sh: 4: exec: /httpd: Operation not permitted",
		"[FATAL tini (7)] exec /httpd failed: Operation not permitted",
		"Error: spawnSync /httpd EPERM",
	},
	NoMoreTasks: {
		"Failed to create thread: Resource temporarily unavailable",
		"flock: fork failed: Resource temporarily unavailable",
		"bash: fork: retry: Resource temporarily unavailable",
		"fork/exec /bin/ls: resource temporarily unavailable",
		"Thread creation failed: pthread_create returned 11",
		"Error: spawn ls EAGAIN",
		"app.rb:1:in `fork': Resource temporarily unavailable - fork(2) (Errno::EAGAIN)",
		`failed to spawn thread: Os { code: 11, kind: WouldBlock, message: "Resource temporarily unavailable" }`,
		"runtime: failed to create new OS thread (have 5 already; errno=11)\nfatal error: newosproc",
		"    pid = os.fork()\n          ^^^^^^^^^\nBlockingIOError: [Errno 11] Resource temporarily unavailable",
	},
	ThreadDenied: {
		"runtime/cgo: pthread_create failed: Operation not permitted",
		`[0.01s][warning][os,thread] Failed to start thread "GC Thread#0" - pthread_create failed (EPERM) for attributes: stacksize: 1024k`,
	},
	MappedFileFault: {
		"fatal error: fault\n[signal SIGBUS: bus error code=0x2 addr=0x7f pc=0x1]",
		"SIGBUS: bus error\nPC=0x7f m=0 sigcode=2 addr=0x7f",
	},
	NoRefusal: {
		"chown: /data: Operation not permitted",
		"su-exec: setgroups: Operation not permitted",
		"exec /app: permission denied",
		"cannot lock /data/LOCK: Resource temporarily unavailable",
		"cannot lock /srv/fork/LOCK: Resource temporarily unavailable",
		"cannot start the writer thread: flock: Resource temporarily unavailable",
		"worker spawn: flock /data/LOCK failed (EAGAIN)",
		"thread 'main' panicked at 'lock: Resource temporarily unavailable'",
		"    fcntl.flock(f, fcntl.LOCK_NB)\nBlockingIOError: [Errno 11] Resource temporarily unavailable",
		"fork failed: Resource temporarily unavailable\nTraceback (most recent call last):\n  File \"a.py\", line 1, in f\nKeyError: 1",
		"sched_setscheduler: Operation not permitted",
		"cannot create thread, errno=12",
		"cannot create thread: Resource temporarily unavailable\nFATAL: connection refused",
		"fatal error: fault\n[signal SIGSEGV: segmentation violation code=0x2 addr=0x7f pc=0x1]",
		"fatal error: fault\n[signal SIGBUS: bus error code=0x1 addr=0x7f pc=0x1]",
	},
}

func refusalOf(log string, code int32) Refusal {
	return OfExit([]byte(log), code, crashed).Refusal([]byte(log), code)
}

func TestRefusalNeedsBothTheCallAndItsError(t *testing.T) {
	for want, logs := range refusalLogs {
		for _, log := range logs {
			if got := refusalOf(logOf(0, "stderr", log), 1); got != want {
				t.Errorf("the refusal in %q is %d, want %d", log, got, want)
			}
		}
	}
}

func TestExitCodeOfAShellStandsForExec(t *testing.T) {
	log := logOf(0, "stderr", "/start.sh: line 3: /httpd: Operation not permitted")
	for code, want := range map[int32]Refusal{cannotExecute: ExecDenied, 1: NoRefusal} {
		if got := refusalOf(log, code); got != want {
			t.Errorf("with the exit code %d, the refusal is %d, want %d", code, got, want)
		}
	}
	log = logOf(0, "stderr", "chown: /data: Operation not permitted\nsh: 1: exec: ./app: Permission denied")
	if got := refusalOf(log, cannotExecute); got != NoRefusal {
		t.Errorf("after a failed chown, the refusal is %d, want none", got)
	}
}

func FuzzSurvivedRefusalIsNotTheCause(f *testing.F) {
	for _, logs := range refusalLogs {
		f.Add(logs[0])
	}
	f.Fuzz(func(t *testing.T, text string) {
		refusalOf(text+logOf(0, "stderr", text), 1)
		if got := refusalOf(logOf(3600, "stderr", text)+logOf(0, "stderr", "ERROR: no such order"), 1); got != NoRefusal {
			t.Errorf("an hour after %q, the refusal is %d, want none", text, got)
		}
	})
}
