// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/plugin/clustertest"
)

// The message is the same for users with and without the permission.
func TestClusterWithoutTheAPI(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Serve = func(rw http.ResponseWriter, r *http.Request) bool {
		missing := strings.HasPrefix(r.URL.Path, "/apis/"+coredump.GroupName)
		if missing {
			http.Error(rw, "404 page not found", http.StatusNotFound)
		}
		return missing
	}
	for _, denied := range []bool{false, true} {
		c.Denied = map[string]bool{"list coredumps": denied, "get coredumps": denied}
		for _, args := range [][]string{{"list"}, {"info", "checkout"},
			{"download", "checkout.app.20261121t031500z-0123456789"}} {
			c.Expect(1, []string{"error: the cluster does not have the coredump API; it is not installed, or the kubeconfig context is wrong\n"},
				args...)
		}
	}
}

// notFoundStatus is the response of k8s.io/apiserver/pkg/util/notfoundhandler in v0.38.0.
const notFoundStatus = `{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Failure",` +
	`"message":"404 page not found","reason":"NotFound","code":404}`

func TestMissingAPIHasTheSameAnswersInAllVersionsOfKubernetes(t *testing.T) {
	const dump = "checkout.app.20261121t031500z-0123456789"
	c := clustertest.New(t, Command)
	c.Restarted(2*time.Minute, "FATAL cannot connect to postgres")
	c.Expect(4, nil, "download", dump) // with the API
	answer := func(contentType, body string, args []string) string {
		c.Serve = func(rw http.ResponseWriter, r *http.Request) bool {
			missing := strings.Contains(r.URL.Path, "/apis/"+coredump.GroupName)
			if missing {
				rw.Header().Set("Content-Type", contentType)
				rw.WriteHeader(http.StatusNotFound)
				fmt.Fprintln(rw, body)
			}
			return missing
		}
		code := c.Run(args...)
		return fmt.Sprintf("%s%sexit code %d", &c.Out, &c.Err, code)
	}
	for _, denied := range []bool{false, true} {
		c.Denied = map[string]bool{"list coredumps": denied, "get coredumps": denied}
		for _, args := range [][]string{
			{"info"}, {"info", "pay-0"}, {"list"}, {"version"}, {"download", dump}, {"download", "pay-0"},
		} {
			want := answer("text/plain", "404 page not found", args)
			if got := answer("application/json", notFoundStatus, args); got != want {
				t.Errorf("%s (denied: %t) prints with Kubernetes 1.38:\n%s\nwant as with 1.37:\n%s", args, denied, got, want)
			}
		}
	}
}

func TestProxyWithALoginPage(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Serve = func(rw http.ResponseWriter, _ *http.Request) bool {
		rw.Header().Set("Content-Type", "text/html")
		_, _ = rw.Write([]byte("<html>log in</html>"))
		return true
	}
	c.Expect(1, []string{"error: the server sent a web page"}, "list")
	c.Expect(1, []string{"error: the server sent a web page"}, "download", "checkout")
}

func TestUnreachableServer(t *testing.T) {
	c := clustertest.New(t, Command)
	c.HTTP.Close()
	c.Expect(5, []string{"connection refused"}, "list")
	c.Expect(5, []string{"connection refused"}, "download", "checkout")
}

func TestMissingPermissionsNameTheRole(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, []byte("core"))
	gzip := c.Dump("api", time.Hour, []byte("core"))
	gzip.Status.Codec = "gz" // has no ranges
	for _, test := range []struct {
		denied string
		args   []string
		want   []string
	}{
		{"list coredumps", []string{"list"}, []string{
			"you (alice) cannot list coredumps in namespace shop", "ClusterRole coredump-viewer",
			`kubectl create rolebinding NAME -n shop --clusterrole=coredump-viewer --user="alice"`,
		}},
		{"list coredumps", []string{"list", "-A"},
			[]string{"in all namespaces", "kubectl create clusterrolebinding NAME --clusterrole=coredump-viewer"}},
		{"list coredumps", []string{"download", "checkout"}, []string{"cannot list coredumps", "coredump-downloader"}},
		{"get coredumps", []string{"debug", d.Name, "--executable=/bin/sh"}, []string{"cannot get coredumps", "coredump-downloader"}},
		{"get coredumps", []string{"info", d.Name}, []string{"cannot get coredumps", "coredump-viewer"}},
		{"get coredumps/dump", []string{"download", d.Name},
			[]string{"cannot get coredumps/dump in namespace shop", "coredump-downloader"}},
		{"get coredumps/dump", []string{"debug", d.Name, "--executable=/bin/sh"}, []string{"coredump-downloader"}},
		{"get coredumps/proxy", []string{"download", gzip.Name},
			[]string{"cannot get coredumps/proxy in namespace shop", "coredump-downloader"}},
		{"create pods/exec", []string{"debug", d.Name, "--debugger-image=gdb"},
			[]string{"cannot create pods/exec in namespace shop.", "ClusterRole edit"}},
	} {
		c.Denied = map[string]bool{test.denied: true}
		c.Expect(3, test.want, test.args...)
	}
	c.Denied = map[string]bool{"dump": true} // the role was removed after the access review
	c.Expect(3, []string{"cannot get coredumps/dump", "coredump-downloader"}, "download", d.Name, "-o", c.Dir)
	// If the access review fails, the command continues.
	c.Denied = map[string]bool{"list coredumps": true}
	c.ReviewsFail = true
	c.Expect(0, []string{d.Name}, "list")
}

func TestDownloadAndDebugSayWhyThereIsNoCore(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := c.Crash("checkout", time.Minute, clustertest.Pending)
	wait := "To wait for it, run kubectl coredump download " + crash.Name + " -n shop --wait\n"
	for _, arg := range []string{"checkout", crash.Name} {
		crash.Status.Core = clustertest.Pending
		c.Expect(4, []string{"error: the core of " + crash.Name + " is not uploaded yet (50.0Gi)\n" + wait}, "download", arg, "-o", c.Dir)
		c.Expect(4, []string{wait}, "debug", arg)
		crash.Status.Core = clustertest.Limited
		for _, command := range [][]string{{"download", "--wait"}, {"download"}, {"debug"}} {
			c.Expect(4, []string{"error: " + crash.Name + " has no core: the workload reached its hourly limit\n"}, append(command, arg)...)
		}
	}
	// The newest dump is downloaded.
	dump := c.Dump("checkout", time.Hour, []byte("an earlier crash"))
	c.Expect(0, []string{"warning: pod checkout crashed again, but " + crash.Name + " has no core", dump.Name + ": 16"}, "download", "checkout", "-o", c.Dir)
}

func TestFullDiskIsAnError(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, []byte("core"))
	c.Group("checkout-1", "parse", 576, time.Hour)
	c.ExpectFullDisk("list")
	c.ExpectFullDisk("info", "checkout")
	c.ExpectFullDisk("info", "group/checkout-1")
	c.ExpectFullDisk("download", "checkout", "-o", c.Dir)
}

func TestOtherCommandsNameStatusIfTheAPIIsUnavailable(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		fails := strings.Contains(r.URL.Path, "coredump.example.io")
		if fails {
			http.Error(w, "service unavailable", http.StatusServiceUnavailable)
		}
		return fails
	}
	for _, command := range []string{"list", "list --group", "info cart", "logs cart", "download cart", "version"} {
		c.Expect(5, []string{"kubectl coredump status"}, strings.Fields(command)...)
	}
	if code := c.Run("status"); code != 5 || strings.Contains(c.Err.String(), "coredump status") {
		t.Errorf("status exits with %d and prints %q, want 5 without its own name", code, &c.Err)
	}
}
