// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"bytes"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

func TestMappedFilesStayReadableAfterTheProcess(t *testing.T) {
	required.Root(t, "needs root to open the mapped files of a process")
	cmd := sleep()
	exe, err := os.ReadFile(cmd.Path)
	must(t, err)
	p := start(t, cmd)
	files := p.MappedFiles()
	defer corestack.CloseFiles(files)
	kill(cmd)
	if len(files) == 0 {
		t.Fatal("no files")
	}
	got := make([]byte, 4096)
	if _, err := files[0].File.ReadAt(got, 0); err != nil || !bytes.HasPrefix(exe, got) {
		t.Errorf("the first file is not the executable: %v", err)
	}
	if files[0].Address == 0 {
		t.Error("no address")
	}
}

func TestFilesWithCodeAreSelectedFirst(t *testing.T) {
	maps := `00300000-00301000 rw-p 00000000 00:33 9 /classes.jsa
00400000-0048d000 r-xp 00000000 00:33 10 /pause
555555554000-555555555000 r--p 00000000 fd:01 11 /app/server
555555555000-555555556000 r-xp 00001000 fd:01 11 /app/server
555555556000-555555557000 r-xp 00002000 fd:01 11 /app/server
555555557000-555555558000 rwxp 00000000 00:00 0 [heap]
555555556000-555555557000 rw-p 00002000 fd:01 11 /app/server
7ffff7dc1000-7ffff7f4a000 r-xp 00028000 00:2a 12 /lib/a b\012.so (deleted)
7ffff7fc1000-7ffff7fc3000 r-xp 00000000 00:00 0 [vdso]
7ffff7fc4000-7ffff7fc5000 r-xp 00000000 00:99 14 /nfs/lib.so
7ffff7fc5000-7ffff7fc6000 r--s 00000000 fd:01 15 /index
x-7ffff7fc3000 r-xp 00000000 fd:01 13 /lib/x
`
	var got []string
	for _, f := range selectFiles(strings.NewReader(maps), map[string]bool{"0:51": true, "253:1": true, "0:42": true}) {
		got = append(got, fmt.Sprintf("%s at %x: %x", f.Path, f.opened.start, f.Mappings))
	}
	want := []string{
		"/pause at 400000: [{400000 48d000 0}]",
		`/lib/a b\012.so (deleted) at 7ffff7dc1000: [{7ffff7dc1000 7ffff7f4a000 28000}]`,
		"/app/server at 555555555000: [{555555554000 555555555000 0} {555555555000 555555556000 1000} " +
			"{555555556000 555555557000 2000} {555555556000 555555557000 2000}]",
		"/classes.jsa at 300000: [{300000 301000 0}]",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// shareFileLimit lets all later children inherit the limit on open files that Go has raised for
// this process. Until a call of Setrlimit, they get the original one, which is usually 1,024; see
// syscall/rlimit.go.
func shareFileLimit(t *testing.T) {
	t.Helper()
	var limit syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	must(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
}

func TestListsInContextSayThatTheyAreTruncated(t *testing.T) {
	shareFileLimit(t) // sleep needs a further descriptor to load its libraries
	cmd := sleep()
	for range maxFDs {
		cmd.ExtraFiles = append(cmd.ExtraFiles, os.Stdin)
	}
	w := saveFiles(t, start(t, cmd), []string{"fd", "limits"}, false)
	for name, want := range map[string]bool{"fd": true, "limits": false} {
		b, err := w.ReadFile(spool.ProcDir+"/"+name, maxProcFile)
		if err != nil || bytes.HasSuffix(b, []byte("\n"+truncated)) != want {
			t.Errorf("%s ends with %q, %v; want truncated: %t", name, b[max(0, len(b)-40):], err, want)
		}
	}
}

func TestOnlyLocalFileSystemsAreOpened(t *testing.T) {
	mounts := `22 1 253:1 / / rw,relatime shared:1 - ext4 /dev/vda1 rw
30 22 0:42 / /run/rootfs rw,relatime - overlay overlay rw,lowerdir=/a:/b
31 22 0:43 / /mnt rw,relatime shared:7 master:2 - fuse.sshfs x rw
32 22 0:44 / /nfs rw,relatime - nfs4 server:/x rw
garbage
34 22 8:16 / /var/lib/kubelet/plugins/kubernetes.io/csi/disk/1/globalmount rw - ext4 /dev/sdb rw
35 22 8:16 / /var/lib/kubelet/pods/2/volumes/kubernetes.io~csi/data/mount rw - ext4 /dev/sdb rw
36 22 253:1 /var/lib/kubelet/pods/2/volumes/x /var/lib/kubelet/pods/2/volume-subpaths/x rw - ext4 /dev/vda1 rw
33 22 0:45 / /a\040-\040ext4 rw - fuse x rw
`
	want := map[string]bool{"253:1": true, "0:42": true}
	if got := localDevices(strings.NewReader(mounts)); !reflect.DeepEqual(got, want) {
		t.Errorf("localDevices = %v, want %v", got, want)
	}
}

func TestOverlayOfContainerIsItsRoot(t *testing.T) {
	const overlay = "50 49 0:60 / / rw - overlay overlay rw,lowerdir=/a:/b\n51 50 0:61 / /proc rw - proc proc rw\n"
	for mounts, want := range map[string]string{
		overlay: "0:60",
		overlay + "52 50 0:62 / / rw - fuse.x x rw\n":  "",
		"50 49 0:60 / /data rw - overlay overlay rw\n": "",
	} {
		if got := rootOverlay(strings.NewReader(mounts)); got != want {
			t.Errorf("%q, want %q for\n%s", got, want, mounts)
		}
	}
}

func TestP6_OverlaysOfOtherUserNamespacesAreNotTrusted(t *testing.T) {
	required.Root(t, "needs root to open the mapped files of a process")
	for _, flags := range []uintptr{0, syscall.CLONE_NEWUSER} {
		cmd := sleep()
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: flags}
		p := start(t, cmd)
		if got := p.inHostUserNamespace(); got != (flags == 0) {
			t.Errorf("flags %#x: %t", flags, got)
		}
	}
}
