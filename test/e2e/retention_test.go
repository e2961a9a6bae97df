// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
	"example.io/coredump/test/transcript"
)

// TestAdministratorFollowsTheManual runs the sessions of docs/retention.md and of the runbook with
// kustomize. TestHelmChart repeats them with Helm.
func TestAdministratorFollowsTheManual(t *testing.T) {
	f := alone(t)
	defer f.setPolicy(t, "")
	f.followManual(t, transcript.Owned(t), f.store.Data(), func(namespace, maxAge string) {
		f.setPolicy(t, namespace+": {maxAge: "+maxAge+"}")
	})
}

// manual runs documented commands in the terminal of an administrator.
type manual struct {
	*fixture
	shell *shell
	// remaining are the commands that have not run yet.
	remaining []transcript.Command
	// names replaces the names and UIDs in the documents.
	names *strings.Replacer
	// data is the directory with the objects of the store.
	data string
	step func(what string)
}

// followManual runs all commands, and checks their effects. setMaxAge changes the policy file.
func (f *fixture) followManual(t *testing.T, commands []transcript.Command, data string, setMaxAge func(namespace, maxAge string)) {
	m := &manual{fixture: f, shell: newShell(t, t.TempDir(), f.path()), remaining: commands, data: data, step: stopwatch(t)}
	m.shell.run(t, "export KUBECONFIG="+f.cluster.Admin)
	payments := f.namespace(t, "payments")
	earlier := f.recreateWithDumps(t, "shop", "bank", "ci")
	shop, bank, ci := earlier[0], earlier[1], earlier[2]
	ns := shop.Namespace
	users := map[string]string{}
	for _, d := range earlier {
		users[d.Namespace] = f.user(t, d.Namespace)
	}
	m.names = strings.NewReplacer("shop", ns, "payments", payments, "=ci", "="+ci.Namespace,
		"7f3f6c1e-58a5-4f0a-8a53-0d9c1f0e4b11", shop.Spec.NamespaceUID,
		"5d20aa41-93c7-4be2-b1f6-7a08c3d9e254", shop.Spec.ClusterUID, "OLD-CLUSTER-UID", shop.Spec.ClusterUID,
		"checkout.app.20261228t172056z-5e9adb6365", shop.Name, "3f9a1c2e71b04d55", "…")

	m.run(t, `"suspend":true`)
	defer f.inSystem(t, "delete jobs --all") // they would stay for a day, even after an uninstallation
	defer f.inSystem(t, `patch cronjob coredump-gc -p {"spec":{"suspend":false}}`)
	setMaxAge(payments, "90d")
	f.storeOldCore(t, data, payments, corefiletest.Samples()[0].Core)
	m.checkOnlyAPruneEndsTheAlert(t)

	m.run(t, "admin hold")
	f.awaitStatus(t, 0, "holds in force: "+ns, "their users cannot see")
	f.expectAdmin(t, f.cluster.Admin, "delete "+shop.Name+" -n "+ns+" --yes", 1, "has a hold")
	setMaxAge(payments, "90h") // a typo
	m.run(t, "admin release")
	f.expectAdmin(t, f.cluster.Admin, "prune --yes", 1, "instead of 90d")
	m.expectCores(t, "after the release of another name and prune --yes", payments, 1)
	m.expectCores(t, "after the release", ns, 1)
	setMaxAge(payments, "7d")
	m.run(t, "admin prune\n")
	m.expectCores(t, "after the confirmation", payments, 0)
	f.awaitStatus(t, 0, "works.")

	f.expectHidden(t, users[ns], shop)
	m.run(t, "admin restore shop/")
	m.run(t, "--from-cluster")
	m.checkSecretIsDeleted(t, ns)
	f.awaitRestored(t, users[ns], shop)
	f.awaitRestored(t, users[bank.Namespace], bank)
	f.expectHidden(t, users[ci.Namespace], ci)

	m.run(t, "admin delete checkout")
	m.expectCores(t, "after the deletion of the crash", ns, 0)

	f.awaitDump(t, pipe, f.cluster.Admin, f.create(t, pipe, crashing(payments, "cart-1", "/crash")))
	f.awaitUploads(t)
	m.run(t, "uid=")
	m.run(t, "admin erase")
	for _, pattern := range []string{payments + "/*/*/*", "_*/" + payments + "/*/*", "_gc/history/" + payments + "/*/*"} {
		if left, _ := filepath.Glob(filepath.Join(data, pattern)); len(left) > 0 {
			t.Errorf("after the erasure, the store still has %q, want nothing of the namespace", left)
		}
	}
	for _, c := range m.remaining {
		t.Errorf("%s: the test has not run %s", c.Path, c.Line)
	}
}

// run runs the command that contains a text, and answers a question with yes. The command must
// succeed, and print each documented line. In those, "…" stands for any text.
func (m *manual) run(t *testing.T, text string) {
	t.Helper()
	i := slices.IndexFunc(m.remaining, func(c transcript.Command) bool { return strings.Contains(c.Line+"\n", text) })
	if i < 0 {
		t.Fatalf("the manual has no further command with %q", text)
	}
	c := m.remaining[i]
	m.remaining = slices.Delete(m.remaining, i, i+1)

	const question = "[y/N]"
	asked := strings.Count(m.shell.screen.String(), question)
	m.step("prepare the next command")
	m.shell.start(t, m.names.Replace(c.Line))
	var out string
	await(t, func(context.Context) error {
		select {
		case out = <-m.shell.printed:
			return nil
		default:
		}
		screen := m.shell.screen.String()
		if strings.Count(screen, question) > asked {
			asked++
			m.shell.typeKeys(t, "y\n")
		}
		return fmt.Errorf("%s has not ended:\n%s", c.Line, screen)
	})
	m.step(c.Line)
	out = transcript.Screen(out)
	t.Log("\n" + out)
	if code := strings.TrimSpace(m.shell.run(t, "echo $?")); code != "0" {
		t.Fatalf("%s: $ %s\nexited with %s, want 0", c.Path, c.Line, code)
	}
	for line := range strings.Lines(m.names.Replace(c.Output)) {
		pattern := strings.Join(strings.Fields(regexp.QuoteMeta(line)), " +")
		if !regexp.MustCompile("(?m)^" + strings.ReplaceAll(pattern, "…", ".*") + "$").MatchString(out) {
			t.Errorf("%s: $ %s\nhas not printed the documented line %q", c.Path, c.Line, line)
		}
	}
}

// expectCores checks the number of cores that a namespace has in the store.
func (m *manual) expectCores(t *testing.T, when, namespace string, n int) {
	t.Helper()
	if cores, _ := filepath.Glob(filepath.Join(m.data, namespace, "*/*/*.core.zst")); len(cores) != n {
		t.Errorf("%s, %s has the cores %q, want %d", when, namespace, cores, n)
	}
}

// checkOnlyAPruneEndsTheAlert checks the CronJob's last success, which CoredumpGCFailing reads. The
// CronJob must be suspended.
func (m *manual) checkOnlyAPruneEndsTheAlert(t *testing.T) {
	t.Helper()
	controller, err := m.cluster.StartCronJobs(t.Context(), cluster.SystemNamespace)
	required.NoError(t, err)
	defer m.inSystem(t, "delete clusterrolebinding,rolebinding cronjobs-of-"+cluster.SystemNamespace)
	defer controller.Kill()
	lastSuccess := func() string {
		return m.admin(t, "get", "cronjob/coredump-gc", "-n", cluster.SystemNamespace, "-o=jsonpath={.status.lastSuccessfulTime}")
	}
	began := time.Now().UTC().Format(time.RFC3339)
	m.run(t, "admin prune --yes")
	var pruned string
	await(t, func(context.Context) error {
		if pruned = lastSuccess(); pruned < began {
			return fmt.Errorf("after a prune, the last success is %q, want a time from %s on", pruned, began)
		}
		return nil
	})
	m.expectAdmin(t, m.cluster.Admin, "prune --dry-run", 0, "Would remove")
	m.run(t, "admin list") // the controller has this long to notice the dry run
	m.awaitNoJobOf(t, "list")
	if got := lastSuccess(); got != pruned {
		t.Errorf("after a dry run and a list, the last success is %s, want still %s", got, pruned)
	}
}

// checkSecretIsDeleted lets the Deployment pay crash in a loop, with a secret in its memory and in
// its log. After the documented command, no object may contain the secret.
func (m *manual) checkSecretIsDeleted(t *testing.T, namespace string) {
	t.Helper()
	const secret = "walnut-4711-orchard"
	m.load(t, shellImage)
	pod := crashing(namespace, "pay", "sh", "-c", `echo "FATAL: password $PASSWORD refused" >&2; sh -c 'kill -SEGV $$$$'; exit`)
	pod.Labels = map[string]string{"app": "pay"}
	pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	pod.Spec.Containers[0].Image = shellImage
	pod.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "PASSWORD", Value: secret}}
	_, err := m.client(t).AppsV1().Deployments(namespace).Create(t.Context(), &appsv1.Deployment{
		Name: pod.Name,
		Spec: appsv1.DeploymentSpec{
			Selector: &metav1.LabelSelector{MatchLabels: pod.Labels},
			Template: corev1.PodTemplateSpec{Labels: pod.Labels, Spec: pod.Spec},
		},
	}, metav1.CreateOptions{})
	required.NoError(t, err)
	await(t, func(context.Context) error {
		if cores, _ := filepath.Glob(filepath.Join(m.data, namespace, "pay-*/*/*.core.zst")); len(cores) < 2 {
			return fmt.Errorf("the loop has the cores %q, want at least two", cores)
		}
		return nil
	})
	m.admin(t, "delete", "deployment/pay", "-n", namespace, "--cascade=foreground")
	m.awaitUploads(t)

	before := objectsWith(t, m.data, namespace, secret)
	for _, suffix := range []string{".core.zst", ".context.tar.zst"} {
		if !slices.ContainsFunc(before, func(name string) bool { return strings.HasSuffix(name, suffix) }) {
			t.Errorf("the secret is in %q, want it also in an object %s", before, suffix)
		}
	}
	m.run(t, "admin delete deployment/pay")
	if left := objectsWith(t, m.data, namespace, secret); len(left) > 0 {
		t.Errorf("the secret is still in %q, want it in no object", left)
	}
}

// objectsWith returns the objects below data that contain a text, even in compressed form. Of other
// namespaces, it reads only the JSON objects, because their cores can be large or damaged.
func objectsWith(t *testing.T, data, namespace, text string) (found []string) {
	t.Helper()
	required.NoError(t, filepath.WalkDir(data, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || !strings.HasSuffix(path, ".json") && !strings.Contains(path, "/"+namespace+"/") {
			return err
		}
		content, err := os.ReadFile(path)
		if err == nil {
			content, err = decompress(content)
		}
		if bytes.Contains(content, []byte(text)) {
			found = append(found, path)
		}
		return err
	}))
	return found
}

// decompress returns content unchanged unless it has the format of zstd or gzip.
func decompress(content []byte) ([]byte, error) {
	if r, err := gzip.NewReader(bytes.NewReader(content)); err == nil {
		return io.ReadAll(r)
	}
	if new(zstd.Header).Decode(content) != nil {
		return content, nil
	}
	r, err := zstd.NewReader(nil)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return r.DecodeAll(content, nil)
}

// recreateWithDumps stores a dump for each of several new namespaces, and returns these dumps. It
// then deletes the namespaces, and creates them again.
func (f *fixture) recreateWithDumps(t *testing.T, prefixes ...string) (dumps []v1alpha1.CoreDump) {
	t.Helper()
	var names []string
	var pods []*corev1.Pod
	for _, prefix := range prefixes {
		ns := f.namespace(t, prefix)
		names = append(names, ns)
		pods = append(pods, f.create(t, pipe, crashing(ns, "checkout", "/crash")))
	}
	for _, pod := range pods {
		dumps = append(dumps, f.awaitDump(t, pipe, f.cluster.Admin, pod))
	}
	f.admin(t, append([]string{"delete", "namespace", "--timeout=" + waitTimeout.String()}, names...)...)
	for _, ns := range names {
		f.admin(t, "create", "namespace", ns)
	}
	return dumps
}

// expectHidden checks that a user sees no dump in the namespace of an earlier one.
func (f *fixture) expectHidden(t *testing.T, user string, d v1alpha1.CoreDump) {
	t.Helper()
	if names := f.kubectl(t, user, "get", "coredumps", "-n", d.Namespace, "-o", "name"); names != "" {
		t.Errorf("the new namespace %s shows %s, want nothing", d.Namespace, names)
	}
}

// awaitRestored waits until a user can download a core. Each pod of the API server notices a
// restore at another time, so one success does not imply the next.
func (f *fixture) awaitRestored(t *testing.T, user string, d v1alpha1.CoreDump) {
	t.Helper()
	var core []byte
	await(t, func(ctx context.Context) (err error) {
		core, err = f.get(ctx, user, api+"/namespaces/"+d.Namespace+"/coredumps/"+d.Name+"/dump?format=core")
		return err
	})
	if sum := fmt.Sprintf("%x", sha256.Sum256(core)); sum != d.Status.SHA256 {
		t.Errorf("the restored core of %s has the SHA-256 %s, want %s", d.Namespace, sum, d.Status.SHA256)
	}
}
