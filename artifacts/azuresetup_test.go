// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestAzureAccountKeepsCoresInOneRegion(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "az.sh"), []byte(`az() { echo "$*" >&2; }`), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "bash", "azure/setup.sh", "westeurope", "coredumps", "east", "cluster", "group")
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "BASH_ENV=" + filepath.Join(dir, "az.sh")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("run setup.sh: %v\n%s", err, out)
	}
	create := regexp.MustCompile(`storage account create .*`).FindString(string(out))
	if !strings.Contains(create, " --sku=Standard_ZRS") {
		t.Errorf("setup.sh runs az %q, want --sku=Standard_ZRS", create)
	}
}
