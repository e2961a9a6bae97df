// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	apiregistrationv1 "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"

	"example.io/coredump/test/required"
)

func TestAPIServiceVerifiesTheServingCertificate(t *testing.T) {
	t.Parallel()
	const name = "coredump-apiserver.coredump-system.svc"
	t.Run("self-signed", func(t *testing.T) {
		all := build(t, "overlays/self-signed")
		service := get[*apiregistrationv1.APIService](t, all, "v1alpha1.coredump.example.io")
		secret := get[*corev1.Secret](t, all, "coredump-apiserver-tls")
		if got := pod(t, all, "apiserver").Spec.Volumes[0].Secret.SecretName; got != secret.Name {
			t.Errorf("the server mounts %s instead of %s", got, secret.Name)
		}
		if _, ok := secret.Data["ca.key"]; ok {
			t.Error("the key of the authority is in the cluster")
		}
		if service.Spec.InsecureSkipTLSVerify {
			t.Error("the connection is not verified")
		}
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(service.Spec.CABundle) {
			t.Fatalf("no certificate in caBundle %q", service.Spec.CABundle)
		}
		pair, err := tls.X509KeyPair(secret.Data["tls.crt"], secret.Data["tls.key"])
		if err != nil {
			t.Fatal(err)
		}
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{DNSName: name, Roots: roots}); err != nil {
			t.Error(err)
		}
	})
	t.Run("cert-manager", func(t *testing.T) {
		all := build(t, "overlays/cert-manager")
		service := get[*apiregistrationv1.APIService](t, all, "v1alpha1.coredump.example.io")
		if service.Annotations["cert-manager.io/inject-ca-from"] != namespace+"/coredump-apiserver" ||
			service.Spec.InsecureSkipTLSVerify {
			t.Errorf("annotations %v, insecure %v", service.Annotations, service.Spec.InsecureSkipTLSVerify)
		}
		secret := ""
		dns := []string(nil)
		for _, u := range list[*unstructured.Unstructured](all) {
			if u.GetKind() == "Certificate" && u.GetName() == "coredump-apiserver" {
				secret, _, _ = unstructured.NestedString(u.Object, "spec", "secretName")
				dns, _, _ = unstructured.NestedStringSlice(u.Object, "spec", "dnsNames")
			}
		}
		if got := pod(t, all, "apiserver").Spec.Volumes[0].Secret.SecretName; got != secret ||
			!slices.Contains(dns, name) {
			t.Errorf("the server mounts %s, the certificate of %q is in %s", got, dns, secret)
		}
	})
}

func TestMakeCertsKeepsTheAuthority(t *testing.T) {
	required.Programs(t, "openssl")
	t.Parallel()
	dir := t.TempDir()
	read := func(name string) string {
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		if info, _ := os.Stat(filepath.Join(dir, name)); strings.HasSuffix(name, ".key") &&
			info.Mode().Perm() != 0o600 {
			t.Errorf("%s has mode %v", name, info.Mode())
		}
		return string(data)
	}
	run(t, "./make-certs.sh", dir)
	ca := read("ca.crt")
	cert := read("tls.crt")
	read("ca.key")
	read("tls.key")
	run(t, "./make-certs.sh", dir)
	if read("ca.crt") != ca || read("tls.crt") == cert {
		t.Error("the second run keeps the serving certificate, or replaces the authority")
	}
	if left, _ := filepath.Glob(filepath.Join(dir, ".*")); len(left) > 0 {
		t.Errorf("temporary files are left: %q", left)
	}
}

func TestMakeCertsUsesTheLifetimeOfTheAuthority(t *testing.T) {
	required.Programs(t, "openssl")
	t.Parallel()
	for name, tc := range map[string]struct {
		authorityDays int // 0 lets the script create the authority
		wantDays      int // 0 is a failure
		wantAdvice    bool
	}{
		"new":            {wantDays: 3649},
		"existing":       {authorityDays: 1000, wantDays: 999},
		"over ten years": {authorityDays: 9000, wantDays: 3650},
		"expires soon":   {authorityDays: 14, wantDays: 13, wantAdvice: true},
		"last day":       {authorityDays: 1, wantAdvice: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if tc.authorityDays > 0 {
				run(t, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
					"-subj", "/CN=ca", "-days", strconv.Itoa(tc.authorityDays), "-keyout", dir+"/ca.key", "-out", dir+"/ca.crt")
			}
			out, err := exec.CommandContext(t.Context(), "./make-certs.sh", dir).CombinedOutput()
			if got := strings.Contains(string(out), "remove ca.crt and ca.key"); got != tc.wantAdvice {
				t.Errorf("make-certs.sh advises a new authority: %t, want %t:\n%s", got, tc.wantAdvice, out)
			}
			days := 0
			if err == nil {
				pair, err := tls.LoadX509KeyPair(dir+"/tls.crt", dir+"/tls.key")
				required.NoError(t, err)
				days = int(pair.Leaf.NotAfter.Sub(pair.Leaf.NotBefore) / (24 * time.Hour))
			}
			if days != tc.wantDays || (err == nil) != (tc.wantDays > 0) {
				t.Errorf("make-certs.sh returns %v and a certificate for %d days, want %d days:\n%s", err, days, tc.wantDays, out)
			}
		})
	}
}

func TestMakeCertsExplainsAndKeepsAnUnusableAuthority(t *testing.T) {
	required.Programs(t, "openssl")
	t.Parallel()
	for name, tc := range map[string]struct{ change, want string }{
		"no key":         {"rm ca.key", "only one of ca.crt and ca.key"},
		"no certificate": {"rm ca.crt", "only one of ca.crt and ca.key"},
		"another key":    {"cp tls.key ca.key", "match"},
		"another issuer": {"cp tls.key ca.key; cp tls.crt ca.crt", "unable to get local issuer certificate"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			shell := func(script string) string {
				cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
				cmd.Dir = dir
				out, err := cmd.Output()
				required.NoError(t, err)
				return string(out)
			}
			run(t, "./make-certs.sh", dir)
			shell(tc.change)
			before := shell("cat ./*")
			out, err := exec.CommandContext(t.Context(), "./make-certs.sh", dir).CombinedOutput()
			if err == nil || !strings.Contains(string(out), tc.want) || strings.Contains(string(out), "remove ca.crt") {
				t.Errorf("make-certs.sh returns %v, want a failure with %q and no advice to remove the authority:\n%s", err, tc.want, out)
			}
			if shell("cat ./*") != before {
				t.Error("make-certs.sh changes the files, want them unchanged")
			}
		})
	}
}
