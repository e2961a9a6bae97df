// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/clustertest"
)

// kubeconfig writes a file with the contexts prod and test, and returns its path.
func kubeconfig(t *testing.T, server string) string {
	t.Helper()
	content := `{"apiVersion": "v1", "kind": "Config", "clusters": [{"name": "c", "cluster": {"server": "` + server + `"}}],
"contexts": [{"name": "prod", "context": {"cluster": "c", "namespace": "shop"}}, {"name": "test", "context": {"cluster": "c"}}]}`
	path := filepath.Join(t.TempDir(), "my config")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestPrintedCommandsReachTheSameCluster(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(3)
	c.CrashVersion("checkout-v2-a", "v2", time.Minute)
	c.Crash("api", time.Minute, clustertest.Pending)
	g := c.GroupOf(&c.Crashes[0])
	g.Status.NewestDump = c.Dump("cart", time.Hour, []byte("core")).Name
	c.Denied["get coredumps/dump"] = true
	path := kubeconfig(t, c.HTTP.URL)
	want := "-n shop --kubeconfig='" + path + "' --context=prod"
	for _, args := range [][]string{
		{"info", "cart"}, {"info", "group/" + g.Name}, {"info", "unknown"}, {"download", "api"}, {"download", "cart"}, {"compare", "group/" + g.Name},
	} {
		c.Run(append(args, "--kubeconfig", path, "--context=prod", "--token=secret")...)
		output := c.Out.String() + c.Err.String()
		if n := strings.Count(output, want); n == 0 || n != strings.Count(output, "-n shop") || strings.Contains(output, "secret") {
			t.Errorf("%v: want commands that all contain %q, and no token:\n%s", args, want, output)
		}
	}
}
