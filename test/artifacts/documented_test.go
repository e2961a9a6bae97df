// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

var (
	// installCommand matches an installation with Helm, also in a comment: its chart and its flags.
	installCommand = regexp.MustCompile(`(?m)^[#$ ]*helm (?:install|upgrade --install) coredump +(\S+)(.*)`)
	continuedLine  = regexp.MustCompile(`\\\n#?`)
	ownValues      = regexp.MustCompile(`(?s)cat > my-values.yaml <<'END'\n(.*?)END\n`)
)

func TestDocumentedInstallationsHaveAllFeatures(t *testing.T) {
	for _, document := range []string{"../README.md", "../docs/install.md", "../docs/install/trial.md", chart + "/README.md", "examples/kind.yaml"} {
		t.Run(document, func(t *testing.T) {
			t.Parallel() // it mostly waits for Helm
			for _, flags := range installations(t, document) {
				cmd := helm(t, append([]string{"template", "coredump", chart, "--set=tls.existingSecret=tls"}, flags...)...)
				cmd.Stderr = t.Output()
				out, err := cmd.Output()
				if err != nil {
					t.Fatalf("the chart cannot be rendered with %q: %v", flags, err)
				}
				checkFeatures(t, decode(t, out))
			}
		})
	}
	t.Run("kustomize", func(t *testing.T) {
		t.Parallel()
		example, err := os.ReadFile("examples/my-cluster.yaml")
		required.NoError(t, err)
		_, lines, _ := strings.Cut(strings.ReplaceAll(string(example), "../artifacts/", "../../"), "/self-signed\n")
		checkFeatures(t, buildWith(t, lines, "overlays/self-signed"))
	})
}

// The test checks each --set that turns on quickStart, or that creates or enlarges its volume.
func TestDocumentedVolumesHaveALimitThatFits(t *testing.T) {
	t.Parallel()
	withVolume := regexp.MustCompile(`--set[ =]([\w.,=]*quickStart\.(?:enabled=true|temporary=false|size=)[\w.,=]*)`)
	for _, document := range []string{"../README.md", "../docs/install/trial.md", chart + "/README.md", "examples/kind.yaml"} {
		text, err := os.ReadFile(document)
		required.NoError(t, err)
		commands := withVolume.FindAllSubmatch(text, -1)
		if commands == nil {
			t.Errorf("%s has no command with quickStart, want one", document)
		}
		for _, m := range commands {
			printed := notes(t, "tls.certManager=true,quickStart.enabled=true,"+string(m[1]))
			if _, warning, found := strings.Cut(printed, "Warning:"); found {
				t.Errorf("%s: with %s, Helm warns:%s", document, m[1], warning)
			}
		}
	}
}

func TestDocumentedFlagKeepsTheUninstallerOutOfRenderedManifests(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/install.md")
	required.NoError(t, err)
	advice := regexp.MustCompile("`helm template`,\\sadd\\s`(--\\S+)`").FindSubmatch(page)
	if advice == nil {
		t.Fatal("install.md names no flag for helm template, want one")
	}
	if all := jsonText(t, render(t, string(advice[1]))); strings.Contains(all, "coredump-uninstall") {
		t.Errorf("with %s, the chart has objects for the uninstallation, want none:\n%s", advice[1], all)
	}
}

// Without a version, Helm assumes a recent cluster, and adds fields that an old one refuses.
func TestDocumentedFlagRendersManifestsForAnOldCluster(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/install.md")
	required.NoError(t, err)
	flag := regexp.MustCompile(`--kube-version=[\d.]+`).Find(page)
	if flag == nil {
		t.Fatal("install.md has no --kube-version for helm template, want one")
	}
	all := jsonText(t, render(t, string(flag), "--set=capture.mode=socket"))
	for _, field := range []string{"appArmorProfile", "recursiveReadOnly"} {
		if strings.Contains(all, field) {
			t.Errorf("with %s, the chart has the field %s, want only those of that version", flag, field)
		}
	}
}

// installations returns the flags of each installation in a document, for the chart in this
// directory.
func installations(t *testing.T, document string) (all [][]string) {
	t.Helper()
	text, err := os.ReadFile(document)
	required.NoError(t, err)
	values := filepath.Join(t.TempDir(), "values.yaml")
	if m := ownValues.FindSubmatch(text); m != nil {
		required.NoError(t, os.WriteFile(values, m[1], 0o600))
	}
	local := strings.NewReplacer("'", "", "my-values.yaml", values, "artifacts/", "", "coredump/presets", chart+"/presets",
		"REGISTRY", "registry.example.com")
	for _, m := range installCommand.FindAllStringSubmatch(continuedLine.ReplaceAllString(string(text), ""), -1) {
		flags := strings.Fields(local.Replace(m[2]))
		if strings.HasPrefix(m[1], "oci://") { // a released chart contains its registry
			flags = append(flags, "--set=image.registry=registry.example.com")
		}
		all = append(all, flags)
	}
	if all == nil {
		t.Fatalf("%s has no command that installs the chart", document)
	}
	return all
}

// programArgs returns the arguments of the node handler and of gc.
func programArgs(t *testing.T, all objects) []string {
	t.Helper()
	return slices.Concat(pod(t, all, "nodehandler").Spec.Containers[0].Args, pod(t, all, "gc").Spec.Containers[0].Args)
}

func checkFeatures(t *testing.T, all objects) {
	t.Helper()
	args := programArgs(t, all)
	for flag, want := range map[string]bool{
		"--capture-exits": true, "--capture-exit-logs": true, "--max-records-per-group=20": true,
		"--store-modules": !slices.Contains(args, "--capture=none"),
	} {
		if got := slices.Contains(args, flag); got != want {
			t.Errorf("the programs have %s: %t, want %t; their arguments are %q", flag, got, want, args)
		}
	}
}

// Without --wait, Helm prints "deployed" even if the images do not exist.
func TestDocumentedInstallationsWithOwnImagesWait(t *testing.T) {
	for _, document := range []string{"../README.md", "../docs/install.md", "../docs/install/trial.md", "../docs/nodes.md", chart + "/README.md"} {
		text, err := os.ReadFile(document)
		required.NoError(t, err)
		for _, m := range installCommand.FindAllStringSubmatch(continuedLine.ReplaceAllString(string(text), ""), -1) {
			if !strings.HasPrefix(m[1], "oci://") && !slices.Contains(strings.Fields(m[2]), "--wait") {
				t.Errorf("%s has the command %q, want it with --wait", document, m[0])
			}
		}
	}
}
