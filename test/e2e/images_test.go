// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

const (
	// shellImage contains sh, sleep, /gocrash and /grow.
	shellImage = "registry.example.com/shell:1"
	// poolImage contains /pool (crash/pool.c).
	poolImage = "registry.example.com/pool:1"
	// runtimesImage contains erl, thumbnails, and dotnet with the program payDLL. Only "make e2e
	// RUNTIMES=all" builds it; other runs skip the tests that load it.
	runtimesImage = "registry.example.com/runtimes:1"
	dotnet        = "/opt/conda/lib/dotnet/dotnet"
	payDLL        = "/opt/app/Pay.dll"
	// adviceImage contains Java with Tomcat, and the programs in test/e2e/advice.
	adviceImage = "registry.example.com/advice:1"
	// imageFiles contains the programs of other images.
	imageFiles = "testdata/images/"
)

// images contains the functions that build images for load, by the names of the images.
var images = map[string]func(*testing.T) image.Image{
	shellImage:                                 buildShell,
	"registry.example.com/shell:2":             buildShell,
	gpgImage:                                   buildGPG,
	suiteImage:                                 buildSuite,
	unshareImage:                               buildUnshare,
	poolImage:                                  buildPool,
	adviceImage:                                buildAdvice,
	runtimesImage:                              buildRuntimes,
	toolImage:                                  buildDebugger,
	"registry.example.com/reports-base:1":      buildDebian,
	"registry.example.com/faults:1":            buildFaults,
	"registry.example.com/restricted:1":        buildRestricted,
	"registry.example.com/ingest:2.0.0":        compiled("gcc", "ingest.c"),
	"registry.example.com/pricing:1.0.0":       compiled("g++", "pricing.cc"),
	"registry.example.com/pricing:1.1.0":       compiled("g++", "pricing.cc", "-DV=110"),
	"registry.example.com/pricing:1.1.1":       compiled("g++", "pricing.cc", "-DV=111"),
	"registry.example.com/kv:1.0.0":            buildKV("good"),
	"registry.example.com/kv:1.1.0":            buildKV("bug"),
	"registry.example.com/kv:1.1.1":            buildKV("bug"),
	"registry.example.com/kv:1.2.0":            buildKV("good"),
	"registry.example.com/user/cart:3.0.0":     buildCart,
	"registry.example.com/user/catalog:2.0.0":  buildCatalog,
	"registry.example.com/user/checkout:1.0.0": buildCheckout,
	"registry.example.com/newer-go:1":          buildNewerGo,
}

// load builds and loads one of the images, once for all tests.
func (f *fixture) load(t *testing.T, name string) {
	t.Helper()
	f.building.Lock()
	defer f.building.Unlock()
	if !slices.Contains(f.loaded, name) {
		required.NoError(t, f.node.LoadImage(t.Context(), name, images[name](t)))
		f.loaded = append(f.loaded, name)
	}
}

// loadImagesOf loads the images that a manifest names, if they are in images or are
// languagesImage.
func (f *fixture) loadImagesOf(t *testing.T, manifest string) {
	t.Helper()
	for name := range images {
		if strings.Contains(manifest, name) {
			f.load(t, name)
		}
	}
	if strings.Contains(manifest, languagesImage) {
		f.languages(t)
	}
}

// imageWith returns an image with programs of this machine and their libraries.
func imageWith(t *testing.T, programs ...string) image.Image {
	files, err := cluster.Programs(t.Context(), programs...)
	required.NoError(t, err)
	return image.Image{Files: files}
}

// compiled returns a function that builds an image with a program of testdata/images in /app.
func compiled(compiler, source string, flags ...string) func(*testing.T) image.Image {
	return func(t *testing.T) image.Image {
		name := strings.TrimSuffix(source, filepath.Ext(source))
		file := filepath.Join(t.TempDir(), name)
		stacktest.Run(t, compiler, append([]string{"-g", "-o", file, imageFiles + source}, flags...)...)
		i := imageWith(t, file)
		delete(i.Files, file[1:])
		i.Files["app/"+name] = file
		return i
	}
}

func buildShell(t *testing.T) image.Image {
	i := imageWith(t, "sh", "sleep")
	i.Files["gocrash"] = program("gocrash")
	i.Files["grow"] = program("grow")
	return i
}

// buildKV returns a function that builds an image with testdata/images/kv.sh, and with a file that
// marks its version.
func buildKV(marker string) func(*testing.T) image.Image {
	return func(t *testing.T) image.Image {
		i := imageWith(t, "sh", "sleep")
		i.Files["gocrash"] = program("gocrash")
		i.Files["kv"] = imageFiles + "kv.sh"
		i.Files[marker] = imageFiles + "kv.sh"
		return i
	}
}

func buildPool(t *testing.T) image.Image {
	stacktest.Run(t, shared.machine.Tool("gcc"), "-g", "-static", "-Wall", "-Werror", "-o", program("pool"), "crash/pool.c")
	return image.Image{Files: map[string]string{"pool": program("pool")}}
}

// buildDebugger returns an image with the gdb of this machine.
func buildDebugger(t *testing.T) image.Image {
	files, err := cluster.Debugger(t.Context())
	required.NoError(t, err)
	return image.Image{Files: files, Entrypoint: []string{"sh"}}
}

// buildDebian returns an image with the packages in hack/external/corpus/small.txt, or with those
// of testdata/tickets/build-image.sh if COREDUMP_TICKETS names its result.
func buildDebian(t *testing.T) image.Image {
	packages := cmp.Or(os.Getenv("COREDUMP_TICKETS"), os.Getenv("COREDUMP_CORPUS"))
	if packages == "" {
		required.Missing(t, "the image needs the packages of Debian 12")
	}
	return image.Image{Archive: packages, Files: map[string]string{"usr/local/bin/nginx": imageFiles + "nginx"}}
}

// buildFaults adds the programs of testdata/images/faults to /opt in the image of buildDebian.
func buildFaults(t *testing.T) image.Image {
	const sources = imageFiles + "faults/"
	i := buildDebian(t)
	dir := t.TempDir()
	add := func(name string) string {
		i.Files["opt/"+name] = filepath.Join(dir, name)
		return i.Files["opt/"+name]
	}
	stacktest.Run(t, "gcc", "-g", "-o", add("gpucheck"), sources+"gpucheck.c")
	stacktest.Run(t, "gcc", "-O1", "-o", add("faults"), sources+"faults.c")
	stacktest.Run(t, "gcc", "-O1", "-s", "-o", add("stripped"), sources+"faults.c")
	stacktest.Run(t, "g++", "-O2", "-o", add("proxy"), sources+"proxy.cc")
	for _, name := range []string{"agent", "controller", "rates"} {
		file := add(name)
		copyFile(t, sources+name+".go.txt", file+".go")
		stacktest.Run(t, "go", "build", "-o", file, file+".go")
	}
	return i
}

// buildRestricted returns an image with a few tools, and with the programs of
// testdata/images/restricted in its root.
func buildRestricted(t *testing.T) image.Image {
	const sources = imageFiles + "restricted/"
	i := imageWith(t, "sh", "sleep", "busybox", "prlimit", "/sbin/setcap")
	dir := t.TempDir()
	for _, name := range []string{"refuse", "take"} {
		i.Files[name] = filepath.Join(dir, name)
		stacktest.Run(t, "gcc", "-o", i.Files[name], sources+name+".c")
	}
	for _, name := range []string{"mapped", "threads"} {
		file := filepath.Join(dir, name)
		i.Files[name] = file
		copyFile(t, sources+name+".go.txt", file+".go")
		stacktest.Run(t, "env", "CGO_ENABLED=1", "go", "build", "-o", file, file+".go")
	}
	return i
}

func buildRuntimes(t *testing.T) image.Image {
	packages := os.Getenv("COREDUMP_MORE_RUNTIMES")
	if packages == "" {
		t.Skip("SKIPPED, NOT PASSED: .NET and Erlang need large downloads, and run only with RUNTIMES=all")
	}
	copyFile(t, "advice/thumbnails.go.txt", thumbnails+".go")
	stacktest.Run(t, "env", "CGO_ENABLED=1", "go", "build", "-o", thumbnails, thumbnails+".go")
	return image.Image{Archive: packages, Files: map[string]string{thumbnails[1:]: thumbnails}, Entrypoint: []string{"sh"}}
}

func buildCart(t *testing.T) image.Image {
	files, err := cluster.NodeJS(t.Context())
	required.NoError(t, err)
	files["app/server.js"] = imageFiles + "server.js"
	return image.Image{Files: files}
}

func buildCatalog(t *testing.T) image.Image {
	i := imageWith(t, "/usr/bin/python3")
	modules, err := cluster.PythonModules(t.Context(), "/usr/bin/python3", "-S", "-c", "import asyncio, logging, mmap; ")
	required.NoError(t, err)
	for _, path := range modules {
		i.Files[strings.TrimPrefix(path, "/")] = path
	}
	i.Files["app/app.py"] = imageFiles + "app.py"
	return i
}

func buildCheckout(t *testing.T) image.Image {
	source := filepath.Join(t.TempDir(), "main.go")
	copyFile(t, imageFiles+"checkout.go.txt", source)
	stacktest.Run(t, "go", "build", "-trimpath", "-ldflags=-X main.version=1.0.0", "-o", source+".bin", source)
	return image.Image{Files: map[string]string{"app/checkout": source + ".bin"}}
}

// buildNewerGo returns an image with /checkout, stripped and with an unsupported version of Go.
func buildNewerGo(t *testing.T) image.Image {
	source := filepath.Join(t.TempDir(), "main.go")
	copyFile(t, imageFiles+"checkout.go.txt", source)
	program := stacktest.AsFutureGo(t, stacktest.BuildGo(t, source, "-ldflags=-s -w"))
	return image.Image{Files: map[string]string{"checkout": program}}
}
