// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// These tests follow docs/upgrade.md from the last release and back. Steps that only one release
// needs name it in their comment. Replace them when the next release is recorded.

// The images have their own tags, as after "make push". No manifest has these as defaults.
const releaseTag, currentTag = "v0.0.0-release", "v0.0.0-current"

func TestUpgradeFromReleaseWithHelm(t *testing.T) {
	u := newUpgrade(t)
	f := u.fixture
	volume := filepath.Join(dir, "upgrade")
	f.quickStartVolume(t, volume, "")
	t.Cleanup(func() {
		_, _ = f.cluster.Helm(context.WithoutCancel(t.Context()), f.helm, "uninstall", "coredump", "--wait")
	})
	u.stopUploads = func() (resume func()) { // Helm would start a stopped store again
		dumps := filepath.Join(volume, cluster.Bucket, u.ns)
		required.NoError(t, os.Chmod(dumps, 0o555))
		return func() { required.NoError(t, os.Chmod(dumps, 0o755)) }
	}
	f.mustHelm(t, "upgrade", "--install", "coredump", filepath.Join(released.Programs(t), "chart"), "--wait",
		"--create-namespace", "--set=image.registry="+image.Registry+",image.tag="+releaseTag,
		"--set=quickStart.enabled=true,retention.maxBytes=15Gi,recommended=true,inspectCluster=true,clusterName=test",
		"--set=nodehandler.extraArgs={"+minFree+"}")
	u.checkInstallation(t, releaseTag)

	upgrade := []string{"upgrade", "--install", "coredump", filepath.Join(f.repo, "artifacts/helm/coredump"), "--wait"}
	u.changeTo(t, currentTag, func() {
		work := t.TempDir()
		f.runSteps(t, "cd "+work+"; "+u.documented(t, "helm get values[^`]+"))
		values := filepath.Join(work, "my-values.yaml")
		replaceIn(t, values, releaseTag, currentTag)
		f.mustHelm(t, append(upgrade, "-f", values)...)
	})
	f.checkHelmTest(t)
	u.changeTo(t, releaseTag, func() {
		f.runSteps(t, strings.Replace(u.documented(t, "helm rollback[^`]+"), "REVISION", "1", 1))
	})

	// With recommended=true, the defaults of release 0.12.0 cannot be reused.
	const reset = "--reset-then-reuse-values"
	_, err := f.cluster.Helm(t.Context(), f.helm, append(upgrade, "--reuse-values", "--set=image.tag="+currentTag)...)
	if err == nil || !strings.Contains(err.Error(), reset) {
		t.Fatalf("the upgrade with --reuse-values returns %v, want a refusal that names %s", err, reset)
	}
	f.mustHelm(t, append(upgrade, reset, "--set=image.tag="+currentTag)...)
	u.awaitImages(t, currentTag, allPrograms)
	f.checkPodSecurity(t)
	u.checkDump(t, u.crash(t))
}

// upgradeOverlay is like artifacts/examples/my-cluster.yaml, with the credentials of the store.
const upgradeOverlay = `resources: [../artifacts/overlays/self-signed]
components: [../artifacts/components/recommended]
configMapGenerator:
- {name: coredump, namespace: coredump-system, behavior: merge, literals: ["COREDUMP_STORE=%[1]s", CLUSTER_NAME=test]}
images:
- {name: coredump.invalid/apiserver, newTag: %[2]s}
- {name: coredump.invalid/gc, newTag: %[2]s}
- {name: coredump.invalid/nodehandler, newTag: %[2]s}
patches:
- target: {kind: DaemonSet, name: coredump-nodehandler}
  patch: '[{"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "%[3]s"}]'
generatorOptions: {disableNameSuffixHash: true}
secretGenerator:
`

func TestUpgradeFromReleaseWithKustomize(t *testing.T) {
	u := newUpgrade(t)
	f := u.fixture
	work := t.TempDir()
	// useManifests replaces the manifests as "git checkout" does, which keeps the certificate.
	useManifests := func(from string) {
		f.runSteps(t, fmt.Sprintf(`cd %s; rm -rf artifacts; cp -r %s/artifacts .
			certs=artifacts/overlays/self-signed/certs; rm -rf $certs; cp -r certs $certs`, work, from))
	}
	old := t.TempDir()
	commit := filepath.Base(released.Programs(t))
	f.runSteps(t, fmt.Sprintf("git -C %s archive %s artifacts | tar -xC %s", f.repo, commit, old))
	mustRun(t, filepath.Join(old, "artifacts/make-certs.sh"), filepath.Join(work, "certs"))
	// The shared store has the limits of other tests' gc.
	store, err := cluster.StartStoreAt(t.Context(), cluster.NodeAddress, filepath.Join(dir, "upgrade-s3"), f.s3,
		filepath.Join(old, "artifacts/s3/bucket-policy.json"))
	required.NoError(t, err)
	t.Cleanup(store.Kill)
	u.stopUploads = func() (resume func()) {
		store.Kill()
		return func() { required.NoError(t, store.Start(t.Context())) }
	}
	text := fmt.Sprintf(upgradeOverlay, store.URL(), releaseTag, minFree)
	for _, account := range []string{"coredump-nodehandler", "coredump-apiserver", "coredump-gc"} {
		text += fmt.Sprintf("- {name: %s-s3, namespace: coredump-system, literals: [%s]}\n",
			account, strings.Join(store.Env(account), ", "))
	}
	overlay := filepath.Join(work, "my-cluster")
	kustomization := filepath.Join(overlay, "kustomization.yaml")
	required.NoError(t, os.Mkdir(overlay, 0o700))
	required.NoError(t, os.WriteFile(kustomization, []byte(text), 0o600))
	useManifests(old)
	f.admin(t, "apply", "-k", overlay)
	u.checkInstallation(t, releaseTag)

	apply := func(manifests, formerTag, tag string) {
		useManifests(manifests)
		replaceIn(t, kustomization, "newTag: "+formerTag, "newTag: "+tag)
		f.admin(t, "apply", "-k", overlay)
	}
	u.changeTo(t, currentTag, func() { apply(f.repo, releaseTag, currentTag) })
	u.changeTo(t, releaseTag, func() { apply(old, currentTag, releaseTag) })
	f.awaitUploads(t) // the next installation has another store
}

// upgrade is an installation that changes its version, with a tenant whose pods crash.
type upgrade struct {
	*fixture
	ns, user string
	// stopUploads lets the tenant's dumps wait on the node.
	stopUploads func() (resume func())
	// crashed has the pods. Each has filled one MiB more than the one before it.
	crashed []*corev1.Pod
	// downloads has the directory with the first download of each pod's dump.
	downloads map[*corev1.Pod]string
	step      func(what string)
}

// newUpgrade removes the installation, and loads the images of both versions.
func newUpgrade(t *testing.T) *upgrade {
	t.Helper()
	programs := released.Programs(t)
	u := &upgrade{fixture: &shared, downloads: map[*corev1.Pod]string{}, step: stopwatch(t)}
	u.removeDeployment(t)
	required.NoError(t, u.node.LoadPrograms(t.Context(), programs, releaseTag))
	required.NoError(t, u.node.LoadPrograms(t.Context(), u.bin, currentTag))
	u.step("load the images")
	return u
}

// changeTo lets two dumps wait on the node while change installs the images with a tag. It then
// runs their gc, and checks the installation.
func (u *upgrade) changeTo(t *testing.T, tag string, change func()) {
	t.Helper()
	resume := u.stopUploads()
	waiting := []*corev1.Pod{u.crash(t), u.crash(t)}
	u.awaitSpooled(t, waiting)
	change()
	u.awaitImages(t, tag, "coredump-nodehandler") // without the store, each API server starts 30 seconds later
	u.awaitSpooled(t, waiting)
	u.step("change to " + tag + " with waiting dumps")
	resume()
	u.inSystem(t, "create job gc --from=cronjob/coredump-gc", "wait job/gc --for=condition=Complete --timeout=2m",
		"delete job gc")
	u.step("run gc")
	u.checkInstallation(t, tag)
}

// checkInstallation checks the status and a new crash, as in docs/install.md. It also checks the
// dumps of all earlier crashes.
func (u *upgrade) checkInstallation(t *testing.T, tag string) {
	t.Helper()
	u.awaitImages(t, tag, allPrograms)
	u.awaitReady(t)
	u.awaitStatus(t, 0, "1 of 1 store cores and exits")
	if u.ns == "" { // the role of the user is part of the installation
		u.ns = u.namespace(t, "upgrade")
		u.user = u.fixture.user(t, u.ns)
	}
	u.step("wait for " + tag)
	u.crash(t)
	for _, pod := range u.crashed {
		u.checkDump(t, pod)
	}
	u.step(fmt.Sprintf("read %d dumps", len(u.crashed)))
}

// checkDump checks that a pod has one record, and a dump with the program's memory. A later
// download must be equal to the first.
func (u *upgrade) checkDump(t *testing.T, pod *corev1.Pod) {
	t.Helper()
	d := u.awaitDump(t, pipe, u.user, pod)
	u.awaitCrashes(t, u.user, pod, v1alpha1.CoreStored, 1)
	files := u.extract(t, u.user, d)
	if first, ok := u.downloads[pod]; ok {
		mustRun(t, "diff", "--recursive", first, files)
		return
	}
	u.downloads[pod] = files
	checkStack(t, pipe, d)
	checkCore(t, core{path: findCore(t, files)}, slices.Index(u.crashed, pod)+1, 1)
}

// crash creates the next pod that crashes.
func (u *upgrade) crash(t *testing.T) *corev1.Pod {
	t.Helper()
	mib := fmt.Sprint(len(u.crashed) + 1)
	pod := u.create(t, pipe, crashing(u.ns, "fills-"+mib+"mib", "/crash", "-m", mib))
	u.crashed = append(u.crashed, pod)
	return pod
}

// awaitSpooled waits until the spool has a finished core of each pod.
func (u *upgrade) awaitSpooled(t *testing.T, pods []*corev1.Pod) {
	t.Helper()
	const script = `meta=$(grep -l "$2" "$1"/.spool/ready/*/meta.json) && ls "${meta%/*}/core"`
	for _, pod := range pods {
		await(t, func(context.Context) error {
			if _, err := onNode(script, watched, pod.UID); err != nil {
				return fmt.Errorf("no core of %s waits on the node: %w", pod.Name, err)
			}
			return nil
		})
	}
}

const allPrograms = "coredump-nodehandler, coredump-apiserver, coredump-gc"

// awaitImages waits until some programs have only images with a tag, and the node handler runs.
func (u *upgrade) awaitImages(t *testing.T, tag, programs string) {
	t.Helper()
	await(t, func(context.Context) error {
		images := u.admin(t, "get", "pods,cronjobs", "-n", cluster.SystemNamespace,
			"--selector=app.kubernetes.io/name in ("+programs+")", "-o=jsonpath={..spec.containers[*].image}")
		if strings.Count(images, ":"+tag) != len(strings.Fields(images)) || !strings.Contains(images, "/nodehandler:") {
			return fmt.Errorf("the images are %s, want only %s", images, tag)
		}
		return nil
	})
	u.inSystem(t, "wait pods --selector=app.kubernetes.io/name=coredump-nodehandler --timeout=2m "+
		"--for=jsonpath={.status.phase}=Running")
}

// documented returns the command of docs/upgrade.md that matches a pattern, in one line.
func (u *upgrade) documented(t *testing.T, pattern string) string {
	t.Helper()
	pattern = strings.ReplaceAll(pattern, " ", `\s+`)
	return strings.Join(strings.Fields(u.commandIn(t, "docs/upgrade.md", pattern)), " ")
}

// replaceIn replaces each occurrence of a text in a file, which must contain it.
func replaceIn(t *testing.T, file, old, text string) {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil || !strings.Contains(string(content), old) {
		t.Fatalf("%s lacks %q: %v\n%s", file, old, err, content)
	}
	required.NoError(t, os.WriteFile(file, []byte(strings.ReplaceAll(string(content), old, text)), 0o600))
}
