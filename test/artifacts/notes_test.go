// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// notes returns what helm install prints for the values, on one line.
func notes(t *testing.T, values string) string {
	t.Helper()
	out, err := helm(t, "install", "coredump", chart, "--dry-run=client", "--no-hooks",
		"--set=image.registry=coredump.invalid,store.url=s3://coredumps,"+values).CombinedOutput()
	if err != nil {
		t.Fatalf("helm install with %s: %v\n%s", values, err, out)
	}
	_, text, _ := strings.Cut(string(out), "NOTES:")
	return strings.Join(strings.Fields(text), " ")
}

func TestNotesWarnOfAHeapLimitFarBelowTheMemoryLimit(t *testing.T) {
	t.Parallel()
	const former = "apiserver.env.GOMEMLIMIT=400MiB"
	for values, advice := range map[string]string{
		former: "",
		former + ",apiserver.resources.limits=null":                                                     "",
		former + ",apiserver.resources.limits.memory=1Gi":                                               "apiserver.env.GOMEMLIMIT=off",
		former + ",apiserver.resources.limits.memory=2e9":                                               "apiserver.env.GOMEMLIMIT=off",
		"notify.resources.limits.memory=2Gi":                                                            "",
		"notify.resources.limits.memory=1Gi,notify.alertmanagers={http://alertmanager.monitoring:9093}": "notify.env.GOMEMLIMIT=800MiB",
		"apiserver.resources.limits.memory=2Gi":                                                         "",
		"gc.resources.limits.memory=1Gi":                                                                "gc.env.GOMEMLIMIT=800MiB",
		"gc.resources.limits.memory=1Gi,gc.env.GOMEMLIMIT=1000":                                         "gc.env.GOMEMLIMIT=800MiB",
	} {
		_, warning, _ := strings.Cut(notes(t, values), "Warning:")
		if (warning == "") != (advice == "") || !strings.HasSuffix(warning, advice) {
			t.Errorf("with %s, the warning is %q, want the advice %q", values, warning, advice)
		}
		if advice != "" && strings.Contains(notes(t, values+","+advice), "Warning:") {
			t.Errorf("with %s, the warning stays after its advice %s", values, advice)
		}
	}
}

func TestNotesWarnWhileTheLimitDoesNotFitTheVolume(t *testing.T) {
	t.Parallel()
	const volume = "tls.certManager=true,quickStart.enabled=true,"
	for values, advice := range map[string]string{
		volume + "retention.maxBytes=80Gi":                      "retention.maxBytes=15Gi",
		volume + "retention.maxBytes=0":                         "retention.maxBytes=15Gi",
		volume + "quickStart.size=64Mi,retention.maxBytes=64Mi": "retention.maxBytes=48Mi",
		volume + "retention.maxBytes=19G":                       "",
		volume + "quickStart.size=3Ti":                          "",
		volume + trial:                                          "",
	} {
		_, warning, _ := strings.Cut(notes(t, values), "Warning:")
		if advice == "" {
			if warning != "" {
				t.Errorf("with %s, the warning is %q, want none", values, warning)
			}
			continue
		}
		if !strings.HasSuffix(warning, advice) || !strings.Contains(warning, "A lower limit deletes") {
			t.Errorf("with %s, the warning is %q, want the advice %s and its effect", values, warning, advice)
		}
		if strings.Contains(notes(t, values+","+advice), "Warning:") {
			t.Errorf("with %s, the warning stays after its advice %s", values, advice)
		}
	}
}

// TestHelmLooksUpTheCluster of the integration tests covers a Secret with ca.crt.
func TestNotesBeginWithAWarningIfTheCertificateHasNoAuthority(t *testing.T) {
	t.Parallel()
	warning := regexp.MustCompile(`^Warning: tls\.caBundle .* kubectl get --raw .* With these values`)
	for values, want := range map[string]bool{
		"tls.existingSecret=mine":                      true,
		"tls.existingSecret=mine,tls.caBundle=ca":      false,
		"tls.existingSecret=mine,tls.certManager=true": false,
		"tls.existingSecret=":                          false,
	} {
		if text := notes(t, values); warning.MatchString(text) != want {
			t.Errorf("with %s, want a warning that names tls.caBundle and the check: %t; the notes are: %s", values, want, text)
		}
	}
}

func TestNotesListWhatIsStored(t *testing.T) {
	t.Parallel()
	all := []string{"- cores", "(capture.storeModules)", "(capture.exits)", "(capture.exitLogs)", "newest 20 records"}
	for values, want := range map[string][]string{
		"capture.exitLogs=true":                   all,
		"capture.mode=pipe":                       {all[0], all[1], all[2], all[4]},
		"capture.exitLogs=true,capture.mode=none": all[2:],
		"capture.exitLogs=true,capture.mode=file": {all[0], all[4]},

		"capture.mode=file,capture.exits=true,capture.exitLogs=true":                    {all[0], all[2], all[3], all[4]},
		"capture.mode=file,capture.storeModules=true":                                   {all[0], all[4]},
		"capture.storeModules=false,capture.exits=false,retention.maxRecordsPerGroup=0": all[:1],
	} {
		text := notes(t, values)
		got := slices.DeleteFunc(slices.Clone(all), func(item string) bool { return !strings.Contains(text, item) })
		if !slices.Equal(got, want) {
			t.Errorf("with %s, the notes list %q, want %q", values, got, want)
		}
	}
}

func TestNotesWarnThatLogsNeedExitsInFileMode(t *testing.T) {
	t.Parallel()
	const values, check = "capture.mode=file,capture.exitLogs=true", "helm test coredump -n default --logs"
	text := notes(t, values)
	advice := regexp.MustCompile(`Warning: .* has no effect without capture.exits.* --set (\S+)`).FindStringSubmatch(text)
	if advice == nil || strings.Contains(text, check) || strings.Contains(text, "stack traces") {
		t.Fatalf("with %s, want a warning, and neither %q nor stack traces in the notes: %s", values, check, text)
	}
	text = notes(t, values+","+advice[1])
	if strings.Contains(text, "Warning") || !strings.Contains(text, check) || !strings.Contains(text, "(capture.exitLogs)") {
		t.Errorf("with the advice %s, want no warning, but logs and %q in the notes: %s", advice[1], check, text)
	}
}

func TestNotesSuggestACrashThatIsRecorded(t *testing.T) {
	t.Parallel()
	const loggedError, signal = "'echo DATABASE_URL is not set >&2; exit 1'", "kill -SEGV"
	for values, want := range map[string]string{
		"capture.mode=pipe":   loggedError,
		"capture.mode=none":   loggedError,
		"capture.exits=false": signal, // exits get no record

		"capture.mode=file,capture.exits=true": loggedError,
	} {
		if text := notes(t, values); !strings.Contains(text, want) || strings.Count(text, "kubectl run") != 1 {
			t.Errorf("with %s, want one kubectl run, with %s, in the notes: %s", values, want, text)
		}
	}
}

// A pod of kubectl run has no mount, so without exits, its crash would leave nothing.
func TestNotesOfModeFileNameTheRecipeInsteadOfACrash(t *testing.T) {
	t.Parallel()
	const recipe = `"File mode" in docs/nodes.md`
	for _, values := range []string{"capture.mode=file", "capture.mode=file,capture.exitLogs=true"} {
		if text := notes(t, values); !strings.Contains(text, recipe) || strings.Contains(text, "kubectl run") {
			t.Errorf("with %s, want %s and no kubectl run in the notes: %s", values, recipe, text)
		}
	}
}

func TestNotesSayIfCorePatternIsLeftToTheAdministrator(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]bool{
		"capture.mode=file":                        true,
		"capture.mode=file,capture.nodeSetup=true": false,
		"capture.mode=pipe":                        false,
	} {
		if got := strings.Contains(notes(t, values), "do not set core_pattern"); got != want {
			t.Errorf("with %s, the notes say that core_pattern is not set: %t, want %t", values, got, want)
		}
	}
}

func TestNotesSayHowToCheckAndRemoveTheInstallation(t *testing.T) {
	t.Parallel()
	all := []string{
		`"make install" in the sources. Then check the installation: kubectl coredump status`,
		"kubectl get --raw /apis/coredump.example.io/v1alpha1",
		`"helm uninstall coredump -n default" before you delete its namespace`,
		"also deletes the volume of quickStart",
	}
	for values, want := range map[string][]string{
		quickStart:                 all,
		"quickStart.enabled=false": all[:3],
		trial:                      all[:3],
	} {
		text := notes(t, values)
		got := slices.DeleteFunc(slices.Clone(all), func(item string) bool { return !strings.Contains(text, item) })
		if !slices.Equal(got, want) {
			t.Errorf("with %s, the notes have %q, want %q", values, got, want)
		}
	}
}

func TestNotesNameTheValuesOfThePlatform(t *testing.T) {
	t.Parallel()
	// Only "helm template" can imitate a cluster, and it prints no notes.
	dir := chartWith(t, "templates/printed.yaml", []byte(`{"apiVersion": "v1", "kind": "ConfigMap",
  "metadata": {"name": "notes"}, "data": {"text": {{ include "coredump/templates/NOTES.txt" . | toJson }} }}`))
	const (
		gke       = "--kube-version=v1.34.1-gke.100 --set="
		openshift = "--api-versions=security.openshift.io/v1 "
		firewall  = "can block port 8443"
		port      = "--reuse-values --set apiserver.port=10250"
		preset    = "gke.yaml"
		cores     = "capture.mode=pipe,capture.hostDir=/home/kubernetes/bin/coredump"
		clash     = "in use by the kubelet"
		selinux   = "--set nodehandler.seLinuxOptions.type=spc_t"
	)
	for args, want := range map[string][]string{
		"--set=" + trial: nil,
		gke + trial:      {firewall, port, preset, cores},
		gke + "capture.mode=none,apiserver.port=10250":                    {preset, cores},
		gke + "apiserver.hostNetwork=true --values=helm/presets/gke.yaml": {firewall},
		"--set=apiserver.hostNetwork=true,apiserver.port=10250":           {clash},
		openshift + "--set=" + trial:                                      {selinux},
		openshift + selinux:                                               nil,
	} {
		text := get[*corev1.ConfigMap](t, renderChart(t, dir, strings.Fields(args)...), "notes").Data["text"]
		if regexp.MustCompile(`with\s--set`).MatchString(text) {
			t.Errorf("with %s, the notes advise --set without --reuse-values:\n%s", args, text)
		}
		got := slices.DeleteFunc([]string{firewall, port, preset, cores, clash, selinux},
			func(advice string) bool { return !strings.Contains(text, advice) })
		if !slices.Equal(got, want) {
			t.Errorf("with %s, the notes have %q, want %q:\n%s", args, got, want, text)
		}
	}
}
