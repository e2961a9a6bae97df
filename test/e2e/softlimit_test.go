// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/linux/procfs"
	"example.io/coredump/pkg/node/pod/admission"
)

// gpgImage contains sh, sleep, gpg, and a su that starts programs with a soft limit of 0 for cores.
const gpgImage = "registry.example.com/gpg:1"

func buildGPG(t *testing.T) image.Image {
	limits, _ := filepath.Glob("/lib/*/security/pam_limits.so")
	if len(limits) == 0 {
		t.Fatal("this machine has no pam_limits.so")
	}
	permit := filepath.Join(filepath.Dir(limits[0]), "pam_permit.so")
	i := imageWith(t, "sh", "sleep", "gpg", "su", limits[0], permit)
	i.Files["etc/passwd"] = imageFiles + "su/passwd"
	i.Files["etc/pam.d/su"] = imageFiles + "su/pam"
	i.Files["etc/security/limits.conf"] = imageFiles + "su/limits.conf"
	return i
}

// startWithSoftZero runs a script with walletKey in $KEY, in a new namespace. It returns when the
// program has a soft limit of 0 for cores.
func (f *fixture) startWithSoftZero(t *testing.T, m mode, name, script, program string, annotations map[string]string) (pod *corev1.Pod, pid int) {
	t.Helper()
	f.load(t, gpgImage)
	pod = crashing(f.namespace(t, string(m.mode)+"-soft-"+name), name, "sh", "-c", walletSecret+script)
	pod.Annotations = annotations
	pod.Spec.Containers[0].Image = gpgImage
	pod = f.create(t, m, pod)
	f.awaitPod(t, pod.Namespace, pod.Name, podRunning)
	await(t, func(context.Context) (err error) {
		if pid, err = processOf(pod, program); err != nil {
			return err
		}
		limits, err := nodeFile(fmt.Sprintf("/proc/%d/limits", pid))
		soft, _ := procfs.SoftLimit([]byte(limits), procfs.CoreLimit)
		if hard, _ := procfs.HardLimit([]byte(limits), procfs.CoreLimit); err == nil && (soft != 0 || hard == 0) {
			err = fmt.Errorf("%s has the limits %d and %d for cores, want only a soft limit of 0", program, soft, hard)
		}
		return err
	})
	return pod, pid
}

// encrypt lets gpg wait for its input.
const encrypt = `sleep 1000 | gpg --homedir /dev/shm --no-autostart --batch --passphrase "$KEY" -o /dev/null --symmetric`

func testPassphraseOfGPG(t *testing.T, m mode) {
	f := &shared
	pod, gpg := f.startWithSoftZero(t, m, "gpg", encrypt, "gpg", nil)
	ns := pod.Namespace
	user := f.user(t, ns)
	f.admin(t, "create", "rolebinding", "-n", ns, "edit", "--clusterrole=edit", "--user="+ns+"-developer")
	out, errs, code := f.runPlugin(t, user, "snapshot", pod.Name, "-n", ns)
	if text := strings.Join(strings.Fields(out+errs), " "); !strings.Contains(text, "disabled its core dumps") {
		t.Errorf("snapshot exits with %d and prints %q, want the reason why there is no core", code, text)
	}
	crashOnNode(t, gpg)
	for _, c := range f.awaitCrashes(t, user, pod, v1alpha1.CoreMissing, 2) {
		if s := c.Status; s.Core.Reason != "ulimit" || s.Summary == nil || len(s.Summary.Frames) == 0 {
			t.Errorf("the record has the status %+v, want the reason ulimit and a stack", s)
		}
	}
	if f.storeHasKey(t, ns) {
		t.Error("the store has the passphrase of gpg")
	}
}

func testSoftLimitsThatKeepTheCore(t *testing.T, m mode) {
	f := &shared
	for name, test := range map[string]struct {
		script, program string
		annotations     map[string]string
	}{
		"su":        {`su -m nobody -c 'exec sleep 1000'`, "sleep", nil},
		"annotated": {encrypt, "gpg", map[string]string{admission.KeyCapture: admission.Enabled}},
	} {
		pod, pid := f.startWithSoftZero(t, m, name, test.script, test.program, test.annotations)
		crashOnNode(t, pid)
		f.awaitDumps(t, f.user(t, pod.Namespace), pod, 1)
		if !f.storeHasKey(t, pod.Namespace) {
			t.Errorf("%s: the store lacks the secret, want a whole core", name)
		}
	}
}
