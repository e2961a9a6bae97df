// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/pkg/util/gcresult"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// runJob runs gc like the pod of a Job or CronJob, because no kubelet does. It uses the arguments
// and the policy file of that object, and gc's accounts in the cluster and in the store.
func (f *fixture) runJob(t *testing.T, job string, flags ...string) (string, error) {
	t.Helper()
	get := func(object, path string) string {
		return f.admin(t, "get", object, "-n", cluster.SystemNamespace, "-o", "jsonpath={"+path+"}")
	}
	dir := t.TempDir()
	policy := get("configmap/"+get(job, `..volumes[?(@.name=="policy")].configMap.name`), `.data.gc-policy\.yaml`)
	required.NoError(t, os.WriteFile(filepath.Join(dir, "gc-policy.yaml"), []byte(policy), 0o600))
	args := strings.NewReplacer("$(COREDUMP_STORE)", f.store.URL(), "/etc/coredump/gc", dir).Replace(get(job, "..containers[0].args[*]"))
	return f.system.GC(t.Context(), append(strings.Fields(args), flags...)...)
}

// readResult reads the --result-file of gc.
func readResult(t *testing.T, file string) gcresult.Result {
	t.Helper()
	data, err := os.ReadFile(file)
	required.NoError(t, err)
	result, err := gcresult.Decode(string(data))
	required.NoError(t, err)
	return result
}

// runAdmin starts a command of "kubectl coredump admin", and passes its first Job to runJob. It
// then interrupts the plugin, which would wait for a pod.
func (f *fixture) runAdmin(t *testing.T, args ...string) (string, gcresult.Result, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	plugin := f.pluginCommand(ctx, f.cluster.Admin, t.TempDir(), append([]string{"admin"}, args...)...)
	plugin.Stdout, plugin.Stderr = t.Output(), t.Output()
	required.NoError(t, plugin.Start())
	defer func() {
		_ = plugin.Process.Signal(os.Interrupt)
		_ = plugin.Wait() // reports the interruption
	}()
	var job string
	required.NoError(t, cluster.Poll(ctx, func(context.Context) error {
		jobs := f.admin(t, "get", "jobs", "-n", cluster.SystemNamespace, "-o", "jsonpath={.items[*].metadata.name}")
		if job = regexp.MustCompile(`coredump-gc-` + args[0] + `-\S+`).FindString(jobs); job == "" {
			return fmt.Errorf("the Jobs are %q, want one of admin %s", jobs, args[0])
		}
		return nil
	}))
	file := filepath.Join(t.TempDir(), "result")
	out, err := f.runJob(t, "job/"+job, "--result-file="+file)
	return out, readResult(t, file), err
}

// runRecipe passes a flag to gc with the commands in the reference, which need no plugin.
func (f *fixture) runRecipe(t *testing.T, flag string) (string, error) {
	t.Helper()
	const document, job = "docs/reference/retention.md", "job/gc-manual"
	text, err := os.ReadFile(filepath.Join(f.repo, document))
	required.NoError(t, err)
	m := regexp.MustCompile("(?s)\nflag=\\S+\n(.*?)```").FindSubmatch(text)
	if m == nil {
		t.Fatalf("%s has no block that begins with flag=", document)
	}
	f.run(t, document, f.cluster.Admin, t.TempDir(), "flag="+flag+"\n"+string(m[1]))
	defer f.admin(t, "delete", job, "-n", cluster.SystemNamespace)
	if owners := f.admin(t, "get", job, "-n", cluster.SystemNamespace, "-o", "jsonpath={.metadata.ownerReferences}"); owners != "" {
		t.Errorf("%s has the owners %s, want none, so that it does not end the alert", job, owners)
	}
	return f.runJob(t, job)
}

// wantCore waits until a user gets a core with kubectl get --raw.
func (f *fixture) wantCore(t *testing.T, user string, c core) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	var archive []byte
	required.NoError(t, cluster.Poll(ctx, func(ctx context.Context) (err error) {
		archive, err = f.cluster.Kubectl(ctx, user, "get", "--raw", dumpPath(c.namespace, c.pod, ""))
		return err
	}))
	if got := values(untar(t, string(archive), "-z")); !slices.Equal(got, []string{c.sum()}) {
		t.Errorf("the archive has the SHA-256 %v, want %s", got, c.sum())
	}
}

// wantNothing checks that a user sees neither a core nor any other object of its namespace.
func (f *fixture) wantNothing(t *testing.T, user string, c core) {
	t.Helper()
	_, err := f.kubectl(t, user, "get", "--raw", dumpPath(c.namespace, c.pod, ""))
	wantError(t, err, "NotFound")
	if seen, err := f.kubectl(t, user, "get", "coredumps,podcrashes,crashgroups", "-n", c.namespace, "-o", "name"); err != nil || seen != "" {
		t.Errorf("the user sees %q, %v, want nothing", seen, err)
	}
}

// recreate replaces a namespace, and returns the kubeconfig of its new user.
func (f *fixture) recreate(t *testing.T, namespace, user string) string {
	t.Helper()
	f.admin(t, "delete", "namespace", namespace, "--ignore-not-found", "--wait", "--timeout=120s")
	f.admin(t, "create", "namespace", namespace)
	return f.user(t, user, namespace, "coredump-downloader")
}

// tenant returns NAME/UID of a namespace.
func (f *fixture) tenant(t *testing.T, namespace string) string {
	t.Helper()
	return namespace + "/" + f.uid(t, namespace)
}

func TestTenantGetsItsDumpsBackAfterARestoreAndCanBeErased(t *testing.T) {
	t.Parallel()
	f := newFixture(t, cluster.Options{})
	alice := f.recreate(t, "shop", "alice")
	first := f.tenant(t, "shop")
	c := core{namespace: "shop", pod: "web-0", container: "app", seed: 1}
	f.dump(t, c)
	f.wantCore(t, alice, c)

	alice = f.recreate(t, "shop", "alice")
	second := f.tenant(t, "shop")
	f.wantNothing(t, alice, c)
	out, err := f.runRecipe(t, "--list")
	required.NoError(t, err)
	contains(t, out, first, "deleted")
	if out, err := f.runRecipe(t, "--restore-namespace="+first); err != nil {
		t.Fatalf("the restore has failed: %v\n%s", err, out)
	}
	f.wantCore(t, alice, c)
	if counts, err := f.kubectl(t, alice, "get", "crashgroups", "-n", "shop", "-o", "jsonpath={..status.count}"); err != nil || counts != "1" {
		t.Errorf("the groups have the counts %q, %v; want one crash", counts, err)
	}

	stranger := f.recreate(t, "shop", "mallory")
	out, err = f.runRecipe(t, "--restore-namespace="+first)
	wantError(t, err, "exit status 1")
	contains(t, out, "its data was given to "+second)
	f.wantNothing(t, stranger, c)

	out, err = f.runRecipe(t, "--remove-namespace="+first+","+second)
	left, listErr := f.store.Keys(t.Context(), "")
	left = slices.DeleteFunc(left, func(key string) bool {
		return !strings.Contains(key, "shop/") || strings.HasPrefix(key, "_gc/restored/")
	})
	if err != nil || listErr != nil || len(left) > 0 {
		t.Errorf("the erasure returns %v and leaves %q, %v; want nothing\n%s", err, left, listErr, out)
	}
}

func TestNewClusterRestoresTheNamespacesOfTheOldBucket(t *testing.T) {
	t.Parallel()
	old := newFixture(t, cluster.Options{})
	stranger := core{namespace: "shop", pod: "ledger-0", container: "app", seed: 3}
	old.recreate(t, "shop", "mallory")
	old.dump(t, stranger)
	cores := []core{{namespace: "bank", pod: "web-0", container: "app", seed: 1}, {namespace: "shop", pod: "web-0", container: "app", seed: 2}}
	for _, c := range cores {
		old.recreate(t, c.namespace, "alice")
		old.dump(t, c)
	}
	teams := old.createTeams(t, 200-len(cores))
	oldCluster := old.uid(t, "kube-system")
	bucket := old.bucket(t)
	for name, uid := range teams {
		commitDump(t, bucket, name, uid, oldCluster)
	}
	_, err := old.runJob(t, "cronjob/coredump-gc")
	required.NoError(t, err)
	old.system.Stop()
	old.cluster.Stop()
	old.system, old.cluster = nil, nil

	f := newBareFixture(t)
	f.store = old.store
	f.system, err = cluster.Install(t.Context(), f.cluster, f.store, f.bin, f.repo)
	required.NoError(t, err)
	f.startAPIServer(t.Context(), t)
	var alice string
	for _, c := range cores {
		alice = f.recreate(t, c.namespace, "alice")
		f.wantNothing(t, alice, c)
	}
	f.createTeams(t, len(teams))
	out, dryRun, err := f.runAdmin(t, "restore", "--from-cluster="+oldCluster, "--dry-run")
	if err != nil || dryRun.Confirm == "" || !strings.Contains(dryRun.Message, " 200 names") {
		t.Fatalf("the dry run returns %+v, %v; want a code for 200 names\n%s", dryRun, err, out)
	}
	if out, _, err = f.runAdmin(t, "restore", "--from-cluster="+oldCluster, "--confirm="+dryRun.Confirm); err != nil {
		t.Fatalf("the restore has failed: %v\n%s", err, out)
	}
	for _, c := range cores {
		f.wantCore(t, alice, c)
	}
	_, err = f.kubectl(t, alice, "get", "--raw", dumpPath(stranger.namespace, stranger.pod, ""))
	wantError(t, err, "NotFound")
	out, err = f.runJob(t, "cronjob/coredump-gc", "--list")
	if visible := strings.Count(out, oldCluster+"  visible"); err != nil || visible != 200 {
		t.Errorf("gc --list returns %v with %d visible UIDs of the old cluster, want 200:\n%s", err, visible, out)
	}
}

// createTeams creates n namespaces, and returns their UIDs by name.
func (f *fixture) createTeams(t *testing.T, n int) map[string]string {
	t.Helper()
	client, err := f.cluster.FastClient()
	required.NoError(t, err)
	uids := map[string]string{}
	for i := range n {
		ns, err := client.CoreV1().Namespaces().Create(t.Context(), &corev1.Namespace{Name: fmt.Sprint("team-", i)}, metav1.CreateOptions{})
		required.NoError(t, err)
		uids[ns.Name] = string(ns.UID)
	}
	return uids
}

// commitDump stores a small dump without a node.
func commitDump(t *testing.T, bucket storage.Bucket, namespace, namespaceUID, clusterUID string) {
	t.Helper()
	k := storage.Key{Namespace: namespace, Pod: "web-0", Container: "app", ID: storage.NewID(time.Now())}
	d := storagetest.Record(k, 0)
	d.Spec.NamespaceUID, d.Spec.ClusterUID = namespaceUID, clusterUID
	body := storage.Body{Reader: strings.NewReader("core"), Codec: storage.CodecZstd}
	required.NoError(t, storage.NewDumps(bucket).Commit(t.Context(), k, body, func(storage.Object) (*v1alpha1.CoreDump, error) { return d, nil }))
}

// ageGracePeriods changes the state of gc, as if the namespaces had been missing for a month.
func (f *fixture) ageGracePeriods(t *testing.T) {
	t.Helper()
	key := "_gc/" + f.uid(t, "kube-system") + ".json"
	state, err := os.ReadFile(filepath.Join(f.store.Data(), key))
	required.NoError(t, err)
	longAgo := `$1"` + time.Now().AddDate(0, -1, 0).Format(time.RFC3339)
	required.NoError(t, f.store.Put(t.Context(), key, regexp.MustCompile(`(/[0-9a-f-]{36}":)"[^"]*`).ReplaceAll(state, []byte(longAgo))))
}

func TestHoldOfHelmOutlivesItsNamespaceAndItsEntry(t *testing.T) {
	t.Parallel()
	f := newBareFixture(t)
	var err error
	f.store, err = cluster.StartStore(t.Context(), filepath.Join(f.dir, "s3"), f.s3, filepath.Join(f.repo, "artifacts/s3/bucket-policy.json"))
	required.NoError(t, err)
	f.system = &cluster.System{Cluster: f.cluster, Store: f.store, Bin: f.bin}
	f.admin(t, "create", "namespace", cluster.SystemNamespace)
	for _, namespace := range []string{"shop", "bank"} {
		f.admin(t, "create", "namespace", namespace)
		commitDump(t, f.bucket(t), namespace, f.uid(t, namespace), f.uid(t, "kube-system"))
		f.admin(t, "delete", "namespace", namespace, "--wait", "--timeout=120s") // the API of the chart would block that
	}
	chart := filepath.Join(f.repo, "artifacts/helm/coredump")
	const values = "--set=image.registry=coredump.invalid,store.url=s3://coredumps,gc.extraArgs={--min-retention=0}"
	gc := func(want ...string) {
		t.Helper()
		out, _ := f.runJob(t, "cronjob/coredump-gc")
		contains(t, out, want...)
	}
	f.mustHelm(t, "install", "coredump", chart, values, "--set=retention.namespaces.shop.hold=true")
	gc("exitCode=0", " kept=2 ", `hold="shop"`)
	f.ageGracePeriods(t)
	gc("exitCode=0", " removed=1 ", " kept=1 ", `key="bank/web-0/`)
	f.mustHelm(t, "upgrade", "coredump", chart, values)
	f.ageGracePeriods(t)
	gc("exitCode=0", " kept=1 ", `hold="shop"`)

	f.system.Bin = released.Programs(t) // a rollback
	gc("exitCode=1", " kept=1 ", "A saved hold still applies")
	f.system.Bin = f.bin

	f.mustHelm(t, "upgrade", "coredump", chart, values, "--set=retention.namespaces.shop.hold=false")
	gc("exitCode=0", " kept=1 ", `hold="shop"`)
	out, err := f.runJob(t, "cronjob/coredump-gc", "--release=shop")
	if err != nil {
		t.Fatalf("the release has failed: %v\n%s", err, out)
	}
	gc("exitCode=0", " kept=1 ", ` holds=""`)
	f.ageGracePeriods(t)
	gc("exitCode=0", " removed=1 ", " kept=0 ")
}

// killAtWrite runs gc, and kills it with SIGKILL when the store has executed a number of its
// writes. It reports whether gc has got that far.
func (f *fixture) killAtWrite(t *testing.T, writes int32, flag string) bool {
	t.Helper()
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	proxy := f.storeProxy(t)
	var executed atomic.Int32
	ended := make(chan struct{})
	proxy.ModifyResponse = func(r *http.Response) error {
		if m := r.Request.Method; m != http.MethodGet && m != http.MethodHead && executed.Add(1) == writes {
			kill()
			<-ended
		}
		return nil
	}
	server := httptest.NewServer(proxy)
	defer server.Close()
	defer close(ended)
	out, err := f.system.GC(ctx, f.storeFlag(server), flag)
	if err != nil && ctx.Err() == nil {
		t.Fatalf("gc %s has failed: %v\n%s", flag, err, out)
	}
	return ctx.Err() != nil
}

func TestRepeatFinishesAKilledRestoreAndAKilledErasure(t *testing.T) {
	t.Parallel()
	f := newFixture(t, cluster.Options{})
	bucket := f.bucket(t)
	for writes, killed := int32(1), true; killed; writes++ {
		c := core{namespace: "shop" + strings.Repeat("x", int(writes)), pod: "web-0", container: "app", seed: uint64(writes)}
		f.admin(t, "create", "namespace", c.namespace)
		heir, earlier := f.tenant(t, c.namespace), c.namespace+"/earlier"
		f.dump(t, c)
		f.storeModule(t, c.namespace, "00ff", []byte("program"))
		k, exit := storagetest.Exit(c.namespace, "earlier", "web-1", time.Now())
		storagetest.PutExit(t, bucket, k, exit, "password")

		f.killAtWrite(t, writes, "--restore-namespace="+earlier)
		if out, err := f.system.GC(t.Context(), "--restore-namespace="+earlier); err != nil {
			t.Errorf("after write %d, the repeated restore fails: %v\n%s", writes, err, out)
		}
		if counts := f.admin(t, "get", "crashgroups", "-n", c.namespace, "-o", "jsonpath={..status.count}"); counts != "1 1" {
			t.Errorf("after write %d and a repeat, the groups have the counts %q, want 1 and 1", writes, counts)
		}

		erase := "--remove-namespace=" + earlier + "," + heir
		killed = f.killAtWrite(t, writes, erase)
		out, _ := f.system.GC(t.Context(), erase) // fails if nothing was left
		left, err := f.store.Keys(t.Context(), "")
		left = slices.DeleteFunc(left, func(key string) bool {
			return !strings.Contains(key, c.namespace+"/") || strings.HasPrefix(key, "_gc/restored/")
		})
		if err != nil || len(left) > 0 || !killed && writes < 6 {
			t.Errorf("after write %d (killed: %t) and a repeat, %q stay, %v; want nothing, and six writes\n%s", writes, killed, left, err, out)
		}
	}
}
