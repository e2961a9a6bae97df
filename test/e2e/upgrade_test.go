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
	"example.io/coredump/pkg/crash/optout"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// These tests follow docs/upgrade.md from the last release and back. Steps that only one release
// needs name it in their comment. Replace them when the next release is recorded.

// The images have their own tags, as after "make push". No manifest has these as defaults.
const releaseTag, currentTag = "v0.0.0-release", "v0.0.0-current"

// inUpgradeModes runs a test for each mode. pipe is last, because the next test may deploy over it.
func inUpgradeModes(t *testing.T, test func(*testing.T, *upgrade)) {
	t.Helper()
	for _, m := range []mode{file, pipe} {
		t.Run(string(m.mode), func(t *testing.T) { test(t, newUpgrade(t, m)) })
	}
}

func TestUpgradeFromReleaseWithHelm(t *testing.T) { inUpgradeModes(t, testUpgradeWithHelm) }

func testUpgradeWithHelm(t *testing.T, u *upgrade) {
	f := u.fixture
	volume := filepath.Join(dir, "upgrade-"+string(u.mode.mode))
	f.quickStartVolume(t, volume, "")
	t.Cleanup(func() {
		_, _ = f.cluster.Helm(context.WithoutCancel(t.Context()), f.helm, "uninstall", "coredump", "--wait")
	})
	u.stopUploads = func() (resume func()) { // Helm would start a stopped store again
		chmod := func(mode os.FileMode) {
			required.NoError(t, os.Chmod(filepath.Join(volume, cluster.Bucket, u.ns), mode))
		}
		chmod(0o555)
		return func() { chmod(0o755) }
	}
	oldChart := filepath.Join(released.Programs(t), "chart")
	f.mustHelm(t, "upgrade", "--install", "coredump", oldChart, "--wait",
		"--create-namespace", "--set=image.registry="+image.Registry+",image.tag="+releaseTag,
		"--set=quickStart.enabled=true,retention.maxBytes=15Gi,recommended=true,inspectCluster=true,clusterName=test",
		fmt.Sprintf("--set=capture.mode=%s,capture.nodeSetup=%t", u.mode.mode, u.mode.mode == file.mode),
		"--set=nodehandler.extraArgs={"+minFree+"}")
	u.checkInstallation(t, releaseTag)

	upgrade := []string{"upgrade", "--install", "coredump", filepath.Join(f.repo, "artifacts/helm/coredump"), "--wait"}
	work := t.TempDir()
	values := filepath.Join(work, "my-values.yaml")
	// These are the steps for release 0.13.0. In mode file, its value recommended has no effect.
	changes := "--set recommended=null,inspectCluster=null"
	if u.mode.mode == pipe.mode {
		changes += ",capture.exitLogs=true"
	}
	u.upgradeWith(t, func() {
		command := u.documented(t, "helm upgrade coredump[^`]+")
		command = strings.NewReplacer("\\", "", "v0.0.0-g0123456789ab", currentTag).Replace(command)
		f.runSteps(t, "cd "+f.repo+"; "+command+" "+changes)
	})
	f.runSteps(t, "cd "+work+"; "+u.documented(t, "helm get values[^`]+"))
	if u.mode.mode == pipe.mode {
		f.checkHelmTest(t)
	}
	hold := "--set=retention.namespaces." + u.ns + ".hold=true"
	f.mustHelm(t, append(upgrade, "-f", values, hold)...)
	if u.mode.mode == file.mode { // each mode tests one of the two commands
		u.downgradeWith(t, func() {
			replaceIn(t, values, currentTag, releaseTag)
			f.mustHelm(t, "upgrade", "coredump", oldChart, "--wait", "-f", values, "--set=retention.maxRecordsPerGroup=20")
		})
		f.mustHelm(t, "upgrade", "coredump", oldChart, "--reuse-values", hold) // ends the failures of gc 0.13.0
		u.runGC(t, "Complete")
		return
	}
	u.downgradeWith(t, func() {
		f.runSteps(t, strings.Replace(u.documented(t, "helm rollback[^`]+"), "REVISION", "1", 1))
	})

	f.mustHelm(t, append(upgrade, "--reset-then-reuse-values", "--set=image.tag="+currentTag, hold,
		strings.Replace(changes, " ", "=", 1))...)
	u.awaitImages(t, currentTag, allPrograms)
	u.runGC(t, "Complete", `holds="`+u.ns+`"`)
	f.checkPodSecurity(t)
	u.checkDump(t, u.crash(t))
}

// upgradeOverlay is like artifacts/examples/my-cluster.yaml, with the credentials of the store.
const upgradeOverlay = `resources: [../artifacts/overlays/self-signed]
components: [%[4]s]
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

func TestUpgradeFromReleaseWithKustomize(t *testing.T) { inUpgradeModes(t, testUpgradeWithKustomize) }

func testUpgradeWithKustomize(t *testing.T, u *upgrade) {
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
	data := filepath.Join(dir, "upgrade-s3-"+string(u.mode.mode))
	store, err := cluster.StartStoreAt(t.Context(), cluster.NodeAddress, data, f.s3,
		filepath.Join(old, "artifacts/s3/bucket-policy.json"))
	required.NoError(t, err)
	t.Cleanup(store.Kill)
	u.stopUploads = func() (resume func()) {
		store.Kill()
		return func() { required.NoError(t, store.Start(t.Context())) }
	}
	components := "../artifacts/components/recommended"
	if u.mode.mode == file.mode {
		components += ", ../artifacts/components/capture-file, ../artifacts/components/node-setup"
	}
	text := fmt.Sprintf(upgradeOverlay, store.URL(), releaseTag, minFree, components)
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

	logs := map[string]string{releaseTag: "components/recommended", currentTag: "components/exit-logs"} // of 0.13.0
	apply := func(manifests, formerTag, tag string) {
		useManifests(manifests)
		replaceIn(t, kustomization, "newTag: "+formerTag, "newTag: "+tag)
		replaceIn(t, kustomization, logs[formerTag], logs[tag])
		f.admin(t, "apply", "-k", overlay)
	}
	u.upgradeWith(t, func() { apply(f.repo, releaseTag, currentTag) })
	f.expectAdmin(t, f.cluster.Admin, "hold "+u.ns, 0, u.ns+" is held")
	u.downgradeWith(t, func() { apply(old, currentTag, releaseTag) })
	f.awaitUploads(t) // the next installation has another store
}

// upgrade is an installation that changes its version, with a tenant whose pods crash.
type upgrade struct {
	*fixture
	mode     mode
	ns, user string
	// optedOut is a namespace that has opted out under the release.
	optedOut string
	// stopUploads lets the dumps of ns wait on the node.
	stopUploads func() (resume func())
	// crashed has the pods. Each has filled one MiB more than the one before it.
	crashed []*corev1.Pod
	// downloads has the directory with the first download of each pod's dump.
	downloads map[*corev1.Pod]string
	step      func(what string)
}

// newUpgrade removes the installation, and loads the images of both versions.
func newUpgrade(t *testing.T, m mode) *upgrade {
	t.Helper()
	programs := released.Programs(t)
	u := &upgrade{fixture: &shared, mode: m, downloads: map[*corev1.Pod]string{}, step: stopwatch(t)}
	required.Programs(t, "jq", "busybox")
	u.removeDeployment(t)
	u.loadBusybox(t)
	t.Cleanup(func() { mustRun(t, "sh", "-c", "rm -rf "+watched+"/upgrade-*") }) // the mounts of pods
	required.NoError(t, u.node.LoadPrograms(t.Context(), programs, releaseTag))
	required.NoError(t, u.node.LoadPrograms(t.Context(), u.bin, currentTag))
	u.step("load the images")
	return u
}

// upgradeWith lets a namespace opt out, and upgrades with change. Before that, the plugin meets gc
// 0.13.0, which writes no result.
func (u *upgrade) upgradeWith(t *testing.T, change func()) {
	t.Helper()
	u.runGC(t, "Complete")
	u.awaitStatus(t, 0, "holds are unknown")
	u.expectAdmin(t, u.cluster.Admin, "list", 1, "upgrade")
	u.inSystem(t, "delete job gc")
	u.optedOut = u.namespace(t, "upgrade-vault")
	u.admin(t, "label", "namespace", u.optedOut, optout.Key+"="+optout.Disabled)
	u.changeTo(t, currentTag, change)
	u.runGC(t, "Complete")
	u.checkInstallation(t, currentTag)
	u.checkOptOut(t, "after-upgrade")
}

// downgradeWith saves the hold of ns, and returns to the release with change. The release's values
// lack the hold, which must still apply.
func (u *upgrade) downgradeWith(t *testing.T, change func()) {
	t.Helper()
	u.runGC(t, "Complete")
	u.awaitStatus(t, 0, "holds in force: "+u.ns)
	status, err := u.cluster.ProgramCommand(t.Context(), u.cluster.Admin,
		filepath.Join(released.Programs(t), "kubectl-coredump"), "status").CombinedOutput()
	if err != nil || !strings.Contains(string(status), "holds in force: "+u.ns) {
		t.Errorf("status of the release returns %v, want success and the hold of %s:\n%s", err, u.ns, status)
	}
	u.changeTo(t, releaseTag, change)
	u.runGC(t, "Failed", "A saved hold still applies", `holds="`+u.ns+`"`)
	u.inSystem(t, "delete jobs --all") // also that of admin hold, whose pod has the other image
	u.checkInstallation(t, releaseTag)
	u.checkOptOut(t, "after-downgrade")
}

// changeTo lets two dumps wait on the node while change installs the images with a tag.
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
}

// runGC replaces the Job gc by a new run. That must reach a condition, and log the texts.
func (u *upgrade) runGC(t *testing.T, condition string, texts ...string) {
	t.Helper()
	u.inSystem(t, "delete job gc --ignore-not-found", "create job gc --from=cronjob/coredump-gc",
		"wait job/gc --timeout=2m --for=condition="+condition)
	log := u.admin(t, "logs", "job/gc", "-n", cluster.SystemNamespace)
	if slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(log, text) }) {
		t.Errorf("gc logs this, want %q:\n%s", texts, log)
	}
	u.step("run gc")
}

// checkOptOut crashes a pod in optedOut. Despite capture=enabled, its core must leave the node
// without an upload.
func (u *upgrade) checkOptOut(t *testing.T, name string) {
	t.Helper()
	pod := crashing(u.optedOut, name, "/crash", "-m", "1")
	pod.Annotations = map[string]string{optout.Key: optout.Enabled}
	pod = u.create(t, u.mode, pod)
	u.awaitEnd(t, pod)
	await(t, func(context.Context) error {
		if u.findSpooled(pod) == nil {
			return fmt.Errorf("the core of %s is still on the node", pod.Name)
		}
		return nil
	})
	u.awaitDumps(t, u.user, u.crash(t), 1) // the node handles crashes in order
	u.awaitUploads(t)
	u.awaitDumps(t, u.cluster.Admin, pod, 0)
}

// checkInstallation checks the status and a new crash, as in docs/install.md. It also checks the
// dumps of all earlier crashes.
func (u *upgrade) checkInstallation(t *testing.T, tag string) {
	t.Helper()
	u.awaitImages(t, tag, allPrograms)
	u.awaitReady(t)
	stored := "1 of 1 store cores and exits"
	if u.mode.mode == file.mode {
		stored = "1 of 1 upload the core files"
	}
	u.awaitStatus(t, 0, stored)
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
	if u.mode.mode == pipe.mode { // each of its installations stores logs
		u.checkStoredLog(t, u.cluster.Admin, u.namespace(t, "upgrade-log"))
		u.step("read a log")
	}
}

// checkDump checks that a pod has one record, and a dump with the program's memory. A later
// download must be equal to the first.
func (u *upgrade) checkDump(t *testing.T, pod *corev1.Pod) {
	t.Helper()
	d := u.awaitDump(t, u.mode, u.user, pod)
	u.awaitCrashes(t, u.user, pod, v1alpha1.CoreStored, 1)
	files := u.extract(t, u.user, d)
	if first, ok := u.downloads[pod]; ok {
		mustRun(t, "diff", "--recursive", first, files)
		return
	}
	u.downloads[pod] = files
	checkStack(t, u.mode, d)
	checkCore(t, core{path: findCore(t, files)}, slices.Index(u.crashed, pod)+1, 1)
}

// crash creates the next pod that crashes.
func (u *upgrade) crash(t *testing.T) *corev1.Pod {
	t.Helper()
	mib := fmt.Sprint(len(u.crashed) + 1)
	pod := u.create(t, u.mode, crashing(u.ns, "fills-"+mib+"mib", "/crash", "-m", mib))
	u.crashed = append(u.crashed, pod)
	return pod
}

// awaitSpooled waits until the node has a finished core of each pod.
func (u *upgrade) awaitSpooled(t *testing.T, pods []*corev1.Pod) {
	t.Helper()
	for _, pod := range pods {
		u.awaitEnd(t, pod)
		await(t, func(context.Context) error { return u.findSpooled(pod) })
	}
}

// findSpooled returns an error unless the node has a core of a pod.
func (u *upgrade) findSpooled(pod *corev1.Pod) error {
	const script = `ls "$1/$3/$4"/*/core-* ||
		{ meta=$(grep -l "$2" "$1"/.spool/ready/*/meta.json) && ls "${meta%/*}/core"; }`
	if _, err := onNode(script, watched, pod.UID, pod.Namespace, pod.Name); err != nil {
		return fmt.Errorf("no core of %s waits on the node: %w", pod.Name, err)
	}
	return nil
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
