// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/symbolize"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/test/required"
)

// dataOf returns the data of pages about a namespace, or about all namespaces.
func dataOf(c *clustertest.Cluster, scope string) *data {
	c.Helper()
	a := c.App()
	a.Config.APIServer = &c.HTTP.URL
	s, err := cluster.Connect(a)
	if err != nil {
		c.Fatal(err)
	}
	return &data{Session: s, scope: scope}
}

func TestPageData(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(3)
	c.CrashVersion("checkout-v2-a", "v2", time.Minute)
	c.CrashVersion("checkout-v2-b", "v2", 2*time.Minute)
	c.Crash("cart-0", time.Second, clustertest.Limited)
	g := c.GroupOf(&c.Crashes[0])
	g.Status.EndedWith = "v2" // only the cluster knows that this is too early
	for _, scope := range []string{"", "shop"} {
		groups, err := dataOf(c, scope).Groups(t.Context(), false)
		if err != nil || len(groups.Items) != 1 || groups.Items[0].Status.EndedWith != "" {
			t.Errorf("Groups in scope %q = %v, %v; want one group without EndedWith", scope, groups, err)
		}
	}
	d := dataOf(c, "")
	crashes, err := d.Crashes(t.Context(), g)
	if err != nil || len(crashes) != 2 || crashes[0].Spec.PodName != "checkout-v2-a" {
		t.Errorf("Crashes = %v, %v; want 2, that of checkout-v2-a first", crashes, err)
	}
	g.Status.FirstTime = metav1.NewTime(clustertest.Now)
	g.Name = "other"
	g.Status.NewestCrash = crashes[1].Name
	if crashes, err := d.Crashes(t.Context(), g); err != nil || len(crashes) != 1 || crashes[0].Spec.PodName != "checkout-v2-b" {
		t.Errorf("without the details of the crashes: %v, %v", crashes, err)
	}
	if _, err := d.Crash(t.Context(), "shop", "../secrets"); !apierrors.IsNotFound(err) {
		t.Errorf("Crash(../secrets) = %v, want NotFound", err)
	}
}

// TestFirstPageNeedsFewRequests checks the requests for 20,000 groups: each reads the names of all
// namespaces from the bucket.
func TestFirstPageNeedsFewRequests(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
		if q := r.URL.Query(); strings.HasSuffix(r.URL.Path, "/crashgroups") && (q.Get("stacks") != "false" || q.Get("limit") != "50000") {
			t.Errorf("query %v", q)
		}
		return false
	}
	if _, err := dataOf(c, "").Groups(t.Context(), false); err != nil {
		t.Error(err)
	}
}

// A rate limit of the client would delay long lists by seconds.
func TestLongListsAreNotDelayed(t *testing.T) {
	d := dataOf(clustertest.New(t, Command), "")
	if d.Dumps.CoredumpV1alpha1().RESTClient().GetRateLimiter() != nil || d.Core.AppsV1().RESTClient().GetRateLimiter() != nil {
		t.Error("the client limits its requests")
	}
}

func TestPageDataOfACrashContext(t *testing.T) {
	c := clustertest.New(t, Command)
	dump := c.Dump("checkout", time.Hour, []byte("core"))
	c.AddContext(dump, contextarchive.File{Name: "log.txt", Data: []byte("bad cart")},
		contextarchive.File{Name: "pod.json", Data: []byte("{}")}, contextarchive.File{Name: "proc/environ", Data: []byte("TOKEN=1")})
	d := dataOf(c, "")
	files, err := d.Context(t.Context(), "shop", dump.Name)
	if err != nil || len(files) != 1 || files[0].Name != "pod.json" {
		t.Errorf("Context = %q, %v; want only pod.json", files, err)
	}
	if log := d.ExplainCrash(t.Context(), dump.PodCrash()).Log; string(log.Text) != "bad cart" {
		t.Errorf("Log = %+v, want the content of log.txt", log)
	}
	c.Denied["dump"] = true
	if files, err := d.Context(t.Context(), "shop", dump.Name); !apierrors.IsForbidden(err) {
		t.Errorf("Context without permission = %q, %v; want Forbidden", files, err)
	}
}

func TestSnapshotsAreFoundNewestFirst(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Deadlock("old", "transfer", time.Hour)
	c.Crash("crashed", time.Minute, clustertest.Limited)
	c.Deadlock("new", "transfer", time.Second)
	snapshots, err := dataOf(c, "shop").Snapshots(t.Context())
	if err != nil || len(snapshots) != 2 || snapshots[0].Spec.PodName != "new" || snapshots[1].Spec.PodName != "old" {
		t.Errorf("got %v, %v, want the snapshots of the pods new and old", snapshots, err)
	}
}

func TestPagesHaveSymbols(t *testing.T) {
	c := clustertest.New(t, Command)
	program := stacktest.Build(t, 1)
	stripped := c.CrashStripped("checkout", "v1", time.Hour, program, "parse")
	var flags symbolize.Flags
	set := Command(c.App()).Flags()
	if set.Lookup("symbol-path") == nil {
		t.Error("ui lacks --symbol-path")
	}
	set = &pflag.FlagSet{}
	flags.Add(set)
	d := dataOf(c, "shop")
	err := set.Set("symbol-path", program)
	if err == nil {
		d.symbols, err = flags.Open(t.Output(), "")
	}
	if err != nil {
		t.Fatal(err)
	}
	defer d.symbols.Close()
	groups, err1 := d.Groups(t.Context(), false)
	group, err2 := d.Group(t.Context(), "shop", crashgroup.Name(stripped))
	crash, err3 := d.Crash(t.Context(), "shop", stripped.Name)
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	crashes, err := d.Crashes(t.Context(), group)
	if err != nil || len(groups.Items) != 1 || len(crashes) != 1 {
		t.Fatalf("got %d groups and %d crashes, want one each: %v", len(groups.Items), len(crashes), err)
	}
	for _, text := range []string{groups.Items[0].Status.Text, group.Status.Text, crash.Status.Summary.Text, crashes[0].Status.Summary.Text} {
		if !strings.Contains(text, "parse (http.c:2)") {
			t.Errorf("got %q, want the function parse", text)
		}
	}
	if crashgroup.Name(crash) != group.Name {
		t.Errorf("the page of the crash links to %s, want %s", crashgroup.Name(crash), group.Name)
	}
}

func TestLocalPageHasChangeCauseAndUndo(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(3)
	sets := c.Apps["replicasets"].([]appsv1.ReplicaSet)
	for i := range sets {
		number := strings.TrimPrefix(sets[i].Name, "checkout-v")
		sets[i].Status.AvailableReplicas = 1
		sets[i].Annotations = map[string]string{
			"deployment.kubernetes.io/revision": number, "kubernetes.io/change-cause": "<b>release " + number,
		}
	}
	c.CrashVersion("checkout-v2-a", "v2", 9*time.Minute)
	d := dataOf(c, "shop")
	g, err := d.Group(t.Context(), "shop", crashgroup.Name(&c.Crashes[0]))
	required.NoError(t, err)
	want := "kubectl rollout undo deployment/checkout -n shop --to-revision=1"
	if back := d.ExplainGroup(t.Context(), g, nil); back.ChangeCause != "<b>release 2" || !strings.HasPrefix(back.Undo, want) {
		t.Errorf("ExplainGroup = %+v, want the change-cause of v2 and %q", back, want)
	}
}
