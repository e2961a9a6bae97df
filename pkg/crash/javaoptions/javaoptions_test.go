// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package javaoptions

import (
	"archive/zip"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/test/required"
)

// spec returns a container with a command line, and with variables of the form NAME=value.
func spec(command string, variables ...string) *corev1.Container {
	c := &corev1.Container{Command: strings.Fields(command)}
	if script, ok := strings.CutPrefix(command, "sh -c "); ok {
		c = &corev1.Container{Command: []string{"/bin/sh", "-c"}, Args: []string{script}}
	}
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		c.Env = append(c.Env, corev1.EnvVar{Name: name, Value: value})
	}
	return c
}

const (
	tool     = "JAVA_TOOL_OPTIONS="
	launcher = "JDK_JAVA_OPTIONS="
)

// proven contains containers with a heap limit of 48 MiB.
var proven = map[string]*corev1.Container{
	"last argument":        spec("java -Xmx1g -Xmx48M Shop"),
	"variable":             spec("java Shop", tool+"-Xmx49152k"),
	"repeated variable":    spec("java Shop", tool+"-Xmx64m", tool+"-Xmx48m"),
	"launcher over tool":   spec("java Shop", launcher+"-Xmx48m", tool+"-Xmx64m"),
	"argument over both":   spec("java -Xmx48m Shop", launcher+"-Xmx64m", tool+"-Xmx32m -Da=$(A)"),
	"_JAVA_OPTIONS":        spec("env java -Xmx64m Shop", "_JAVA_OPTIONS=-Xmx48m"),
	"variable of a script": spec("java Shop", tool+"-Xmx48m", "JAVA_OPTS=-Xmx64m"),
	"MaxHeapSize":          spec("java -Xmx64m -XX:MaxHeapSize=50331648 Shop"),
	"percentage":           spec("java -XX:MaxRAMPercentage=75 Shop", tool+"-Xmx48m"),
	"after values":         spec("java -cp . --add-opens java.base/java.lang=ALL-UNNAMED -Xmx48m Shop"),
	"after the class":      spec("java -Xmx48m Shop -Xmx64m @orders"),
	"around the jar":       spec("java -jar -Xmx48m shop.jar -Xmx64m"),
	"after the module":     spec("java -Xmx48m --module=java.base/Shop -Xmx64m"),
	"quotes":               spec("java Shop", tool+`-Xmx"48m" -Dchild='-ea -Xmx64m'`),
	"shell":                spec("sh -c exec java \\\n  -Xmx48m Shop\n"),
}

func TestHeapLimitIsCertainOnlyIfTheSpecShowsAllOptions(t *testing.T) {
	fromSecret := spec("java Shop", tool+"-Xmx48m", launcher)
	fromSecret.Env[1].ValueFrom = &corev1.EnvVarSource{}
	fromConfigMap := spec("java Shop", tool+"-Xmx48m")
	fromConfigMap.EnvFrom = []corev1.EnvFromSource{{}}
	for want, containers := range map[Limit]map[string]*corev1.Container{
		{Bytes: 48 << 20}: proven,
		{Bytes: 2 << 30}:  {"init": spec("/sbin/tini -- /opt/bin/java -Xmx2g Shop")},
		{Bytes: 48 << 20, Uncertain: true}: {
			"entrypoint":     spec("", tool+"-Xmx48m"),
			"script":         spec("catalina.sh run", tool+"-Xmx48m"),
			"wrapper":        spec("run.sh java -Xmx48m Shop"),
			"argument file":  spec("java -Xmx48m @options Shop"),
			"options file":   spec("java -XX:VMOptionsFile=options Shop", tool+"-Xmx48m"),
			"reference":      spec("java -Xmx48m $(MORE) Shop"),
			"shell variable": spec("sh -c java -Xmx48m $JAVA_OPTS Shop"),
			"two programs":   spec("sh -c java -Xmx48m Migrate && java Shop"),
			"long variable":  spec("java Shop", tool+"-Xmx48m", launcher+strings.Repeat("-ea ", maxText)),
			"Secret":         fromSecret,
			"ConfigMap":      fromConfigMap,
		},
		{}: {
			"nothing":         spec(""),
			"another program": spec("echo -Xmx48m"),
			"unknown size":    spec("java -Xmx48m -Xmx$(HEAP) Shop"),
			"overflow":        spec("java -Xmx99999999999t Shop"),
		},
	} {
		for name, c := range containers {
			if got := HeapLimit(c); got != want {
				t.Errorf("%s: HeapLimit() = %+v, want %+v", name, got, want)
			}
		}
	}
}

func TestHeapLimitAgreesWithJava(t *testing.T) {
	required.Programs(t, "java")
	dir := t.TempDir()
	var jar bytes.Buffer
	w := zip.NewWriter(&jar)
	required.NoError(t, w.AddFS(fstest.MapFS{"META-INF/MANIFEST.MF": {Data: []byte("Main-Class: Shop\n")}}))
	required.NoError(t, w.Close())
	required.NoError(t, os.WriteFile(filepath.Join(dir, "shop.jar"), jar.Bytes(), 0o600))
	for name, c := range proven {
		line := strings.Join(c.Command, " ")
		if c.Args != nil {
			line = c.Args[0]
		}
		java := exec.CommandContext(t.Context(), "sh", "-c", strings.Replace(line, "java", "java -XX:+PrintFlagsFinal", 1))
		java.Dir = dir
		java.Env = []string{"PATH=" + os.Getenv("PATH")}
		for _, v := range c.Env {
			java.Env = append(java.Env, v.Name+"="+v.Value)
		}
		out, _ := java.CombinedOutput() // it prints its flags before it misses the class
		want := strconv.FormatInt(HeapLimit(c).Bytes, 10)
		if got := regexp.MustCompile(` MaxHeapSize +:?= (\d+)`).FindSubmatch(out); got == nil || string(got[1]) != want {
			t.Errorf("%s: java reports %q, want the result of HeapLimit, %s:\n%.300s", name, got, want, out)
		}
	}
}

func FuzzHeapLimit(f *testing.F) {
	f.Add("sh -c exec java -cp . -Xmx48m Shop", `-Xmx"1g" -Da='b c'`)
	f.Add("java -cp", "-Xmx")
	f.Fuzz(func(t *testing.T, command, options string) {
		if got := HeapLimit(spec(command, tool+options)); got.Bytes <= 0 && got != (Limit{}) {
			t.Errorf("HeapLimit() = %+v, want a positive size or the zero value", got)
		}
	})
}
