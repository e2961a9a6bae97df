// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"debug/buildinfo"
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
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"example.io/coredump/test/required"
)

// TestPushedImagesAreReproducible builds images in two directories. It publishes those of one, and
// compares their digests with the archives of the other.
func TestPushedImagesAreReproducible(t *testing.T) {
	server := httptest.NewTestServer(t, registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	server.Start()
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
		checkLicenses(t, readFromImage(t, filepath.Join(other, archive), "licenses/THIRD_PARTY_LICENSES"), program)
	}
}

// readFromImage returns a file of the first layer of the image in an archive.
func readFromImage(t *testing.T, archive, file string) string {
	t.Helper()
	manifest, err := tarball.LoadManifest(func() (io.ReadCloser, error) { return os.Open(archive) })
	required.NoError(t, err)
	return shell(t, shared.repo, "", "tar -xOf "+archive+" "+manifest[0].Layers[0]+" | tar -xzO "+file)
}

// checkLicenses checks that a text has a section for each module that the linker has recorded in a
// program. The section of golang.org/x/sys also applies to the standard library.
func checkLicenses(t *testing.T, text, program string) {
	t.Helper()
	info, err := buildinfo.ReadFile(filepath.Join(os.Getenv("COREDUMP_BIN"), program))
	required.NoError(t, err)
	sections := []string{"golang.org/x/sys@"}
	for _, module := range info.Deps {
		sections = append(sections, module.Path+"@"+module.Version)
	}
	for _, section := range sections {
		if !strings.Contains(text, "= "+section) {
			t.Errorf("the licenses of %s lack %s", program, section)
		}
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
