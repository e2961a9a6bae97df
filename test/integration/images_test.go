// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"io"
	"log"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// TestPushedImagesAreReproducible builds images in two directories. It publishes those of one, and
// compares their digests with the archives of the other.
func TestPushedImagesAreReproducible(t *testing.T) {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	names := strings.TrimPrefix(server.URL, "http://") + "/coredump"
	t.Setenv("ARCH", runtime.GOARCH)
	t.Setenv("VERSION", "v1.2.3")
	t.Setenv("SOURCE_DATE_EPOCH", "1700000000")
	const build = "go build -ldflags '$(LDFLAGS)' -o $(BIN)/corepipe ./cmd/corepipe"
	one := copyRepository(t, build)
	other := copyRepository(t, build)
	pushed := strings.Fields(shell(t, one, "", "make push 2>/dev/null REGISTRY="+names))
	archives := strings.Fields(shell(t, other, "", "make images 2>/dev/null"))
	if len(pushed) != 4 || len(archives) != 4 {
		t.Fatalf("pushed %q, archives %q", pushed, archives)
	}
	for i, archive := range archives {
		_, digest, _ := strings.Cut(pushed[i], "@")
		contains(t, shell(t, other, "", "tar -xOf "+archive+" index.json"), digest)
		program := strings.TrimSuffix(filepath.Base(archive), ".tar")
		tag, err := name.NewTag(names + "/" + program + ":v1.2.3")
		if err != nil {
			t.Fatal(err)
		}
		pulled, err := remote.Head(tag)
		if err != nil || pulled.Digest.String() != digest {
			t.Errorf("pulled %v, %v, want %s", pulled, err, digest)
		}
		sbom, err := os.ReadFile(strings.TrimSuffix(filepath.Join(other, archive), ".tar") + "-" + runtime.GOARCH + ".spdx.json")
		if err != nil {
			t.Fatal(err)
		}
		contains(t, string(sbom), "pkg:golang/golang.org/x/sys@v")
	}
}

// copyRepository copies the repository to a new directory. There, "make build" runs a command that
// creates $(BIN)/corepipe, the smallest program, and copies it for the others, because to link them
// takes minutes.
func copyRepository(t *testing.T, build string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	shell(t, shared.repo, "", "git ls-files --cached --others --exclude-standard | xargs cp -d --parents -t "+dir)
	shell(t, dir, "\nbuild:\n\tmkdir -p $(BIN) && "+build+" && for p in $(filter-out corepipe,$(PROGRAMS)); do cp $(BIN)/corepipe $(BIN)/$$p; done\n", "cat >>Makefile")
	return dir
}

func TestInvalidRegistryIsRejectedBeforeBuild(t *testing.T) {
	for registry, want := range map[string]string{
		"":                                "REGISTRY is not set",
		"coredump":                        "invalid REGISTRY",
		"https://registry.example.com":    "invalid REGISTRY",
		"registry.example.com/Upper Case": "invalid REGISTRY",
	} {
		cmd := exec.CommandContext(t.Context(), "make", "push", "REGISTRY="+registry)
		cmd.Dir = shared.repo
		out, err := cmd.CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) || strings.Contains(string(out), "go build") {
			t.Errorf("REGISTRY=%s: %v: %s", registry, err, out)
		}
	}
}
