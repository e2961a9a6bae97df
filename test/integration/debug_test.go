// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

const crashedProgram = `#include <stdlib.h>
#include <string.h>
char *heap;
void checkout_total(int *p) { *p = 42; }
int main(void) {
	heap = malloc(8 << 20);
	memset(heap, 'x', 8 << 20);
	strcpy(heap + (4 << 20), "needle");
	checkout_total(0);
}
`

// gdb reads the core and the program through kube-apiserver, and continues after a restart of both
// servers. It also finds the program if the core is downloaded first. A user of another namespace
// gets nothing, and cannot replace the program.
func TestDebugThroughRestartsOfTheServers(t *testing.T) {
	required.Programs(t, "gcc", "gdb")
	t.Parallel()
	f := newFixture(t, cluster.Options{})
	ns := f.namespace(t, "shop")
	other := f.namespace(t, "other")
	alice := f.user(t, "debug-alice", ns, "coredump-downloader")
	mallory := f.user(t, "debug-mallory", other, "coredump-downloader")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "server.c"), []byte(crashedProgram), 0o600); err != nil {
		t.Fatal(err)
	}
	into := filepath.Join(f.handler.Dir, ns, "web-0", "app")
	shell(t, dir, "", fmt.Sprintf(`gcc -g -o server server.c && mkdir -p %[1]s &&
		gdb -nx -batch -iex 'set debuginfod enabled off' -ex run -ex 'generate-core-file core' -ex kill server >/dev/null 2>&1
		mv core %[1]s/core-app-%[2]d-7-11`, into, time.Now().Unix()))
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	if err := cluster.Poll(ctx, func(ctx context.Context) error {
		list, err := f.list(ctx, alice, "-n", ns)
		if err == nil && len(list.Items) == 0 {
			err = fmt.Errorf("no dump")
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	f.runPlugin(t, 3, mallory, dir, "debug", "web-0", "-n", ns, "--", "-batch", "-ex", "bt")
	program := filepath.Join(dir, "server")
	content, err := os.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	id := strings.TrimSpace(shell(t, dir, "", "readelf -n server | sed -n 's/.*Build ID: //p'"))
	f.storeModule(t, ns, id, content)
	f.storeModule(t, other, id, []byte("forged"))
	if err := os.Remove(program); err != nil {
		t.Fatal(err)
	}

	if out, _ := f.runPlugin(t, 0, alice, dir, "debug", "web-0", "-n", ns, "--download", "--", "-batch", "-ex", "bt"); !strings.Contains(out, "main () at server.c:9") {
		t.Errorf("after a download: %s", out)
	}
	cmd := f.pluginCommand(ctx, alice, dir, "debug", "web-0", "-n", ns)
	commands, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	output := bufio.NewScanner(out)
	expect := func(command, text string) {
		t.Helper()
		fmt.Fprintln(commands, command)
		for output.Scan() {
			if strings.Contains(output.Text(), text) {
				return
			}
		}
		t.Fatalf("%s: no %q, %v", command, text, output.Err())
	}
	expect("bt", "main () at server.c:9")
	f.system.Stop()
	f.startAPIServer(ctx, t)
	if err := f.cluster.RestartAPIServer(ctx, time.Minute); err != nil {
		t.Fatal(err)
	}
	expect("x/s heap + (4 << 20)", `"needle"`)
	expect("info line checkout_total", "server.c")
	commands.Close()
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}
