// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
)

// quantity is a value of the chart with a size, a duration or a number.
type quantity struct {
	// parse returns the error of the program that gets the value.
	parse func(t *testing.T, value any) error
	// values are valid and invalid examples. Each needs a run of Helm, so there are few.
	values []any
}

var (
	durations = []any{"90m", "0.5h", "1y6m", "300y", "1d12h", 0, 90}
	sizes     = []any{"500G", "1000Ki", "1024Ki", "20GB", "1e12", 0, "0.5Gi"}
	counts    = []any{0, 50, -1, 1.5, 10_000_000, 1e19}
	memory    = []any{"400MiB", "400Mi", "400MB", "off", 400 << 20, "1.5GiB", -1}

	quantities = map[string]quantity{
		"retention.maxAge":                       {gcFlag("--max-age"), durations},
		"retention.maxCrashAge":                  {gcFlag("--max-crash-age"), durations},
		"retention.goneNamespaceGrace":           {gcFlag("--gone-namespace-grace"), durations},
		"retention.maxBytes":                     {gcFlag("--max-bytes"), sizes},
		"retention.maxBytesPerNamespace":         {gcFlag("--max-bytes-per-namespace"), sizes},
		"retention.maxPerContainer":              {gcFlag("--max-per-container"), counts},
		"retention.namespaces.a.maxAge":          {gcField("maxAge"), durations},
		"retention.namespaces.a.maxBytes":        {gcField("maxBytes"), sizes},
		"retention.namespaces.a.maxPerContainer": {gcField("maxPerContainer"), counts},
		"retention.namespaces.b.keepLast":        {gcField("keepLast"), counts},
		"quickStart.size":                        {volumeSize, sizes},
		"quickStart.temporarySize":               {temporarySize, []any{"2Gi", "64Mi", "63Mi", "20GB", "1e9", 0, "0"}},
		"apiserver.port":                         {unprivilegedPort, []any{10250, 1023, 1024, 65535, 65536, 0, "https"}},
		"apiserver.replicas":                     {replicas, counts},
		"nodehandler.shutdownGraceSeconds":       {shutdownGrace, []any{0, 180, 181, -1, 1.5, "60s"}},
		"nodehandler.env.GOMEMLIMIT":             {memoryLimit, memory},
		"apiserver.env.GOMEMLIMIT":               {memoryLimit, memory},
		"notify.replicas":                        {replicas, counts},
		"notify.env.GOMEMLIMIT":                  {memoryLimit, memory},
		"gc.env.GOMEMLIMIT":                      {memoryLimit, memory},

		"retention.maxRecordsPerGroup":              {gcFlag("--max-records-per-group"), counts},
		"retention.namespaces.a.maxRecordsPerGroup": {gcField("maxRecordsPerGroup"), counts},
	}
)

// Otherwise Helm refuses a valid value, or installs a program that fails each time it starts.
func TestChartAcceptsTheValuesThatProgramsAccept(t *testing.T) {
	t.Parallel()
	for i := range durations {
		t.Run(fmt.Sprint("example ", i), func(t *testing.T) {
			t.Parallel()
			examples := map[string]quantity{}
			for path, q := range quantities {
				examples[path] = quantity{q.parse, q.values[i%len(q.values):]}
			}
			compareWithParsers(t, examples)
		})
	}
	t.Run("all units", func(t *testing.T) {
		t.Parallel()
		examples := map[string]quantity{}
		for number := range strings.FieldsSeq(`0 0.0009 0.001 0.04 .05 1 1. +2 -2 59 60 292 293 1023 1024 1048 1049 3599 3600
			106751 106752 1048575 1048576 2562047 2562048 1h30 0h30 1y6 3600000000000ns 3599999999us 3600000000µs`) {
			for unit := range strings.SplitSeq(",ms,s,m,h,d,w,y,k,K,Ki,M,Mi,G,gi,GiB,T,Pi,E,Ei,e6,e41, h", ",") {
				for _, field := range []string{"maxAge", "maxBytes"} {
					examples[fmt.Sprintf("retention.namespaces.n%d.%s", len(examples), field)] = quantity{gcField(field), []any{number + unit}}
				}
			}
		}
		compareWithParsers(t, examples)
	})
	t.Run("no value is missing", func(t *testing.T) {
		checkListed(t, "", defaultValues(t))
	})
}

var numeric = regexp.MustCompile(`^[0-9.]+[A-Za-z]*$`)

// checkListed checks that quantities contains all values with a numeric default. kube-apiserver
// rejects invalid resources during the installation.
func checkListed(t *testing.T, path string, value any) {
	if fields, ok := value.(map[string]any); ok && !strings.HasSuffix(path, ".resources") {
		for name, field := range fields {
			checkListed(t, strings.TrimPrefix(path+"."+name, "."), field)
		}
	}
	if _, ok := quantities[path]; !ok && numeric.MatchString(fmt.Sprint(value)) {
		t.Errorf("%s is not compared with the parser of its program", path)
	}
}

// compareWithParsers renders the chart with the first value of each example.
func compareWithParsers(t *testing.T, examples map[string]quantity) {
	t.Helper()
	accepted := maps.Clone(examples)
	all := renderAccepted(t, accepted)
	for path, q := range examples {
		err := q.parse(t, q.values[0])
		if _, ok := accepted[path]; ok != (err == nil) {
			t.Errorf("%s: %#v: Helm accepts it: %t, but the program returns %v", path, q.values[0], ok, err)
		}
	}
	policy := get[*corev1.ConfigMap](t, all, "coredump-gc-policy").Data["gc-policy.yaml"]
	if err := gcError(t, policy, pod(t, all, "gc").Spec.Containers[0].Args...); err != nil {
		t.Errorf("gc rejects the accepted values as the chart passes them: %v", err)
	}
}

// rejectedPath matches the value in an error of the schema, or of a template.
var rejectedPath = regexp.MustCompile(`at '/([^']+)'|((?:retention|quickStart|\w+\.env)\.[\w.]+)`)

// renderAccepted removes the examples that Helm rejects, and renders the others.
func renderAccepted(t *testing.T, examples map[string]quantity) objects {
	t.Helper()
	for {
		values := map[string]any{"retention": map[string]any{
			"maxBytes": "15Gi", "namespaces": map[string]any{"b": map[string]any{"maxPerContainer": 0}},
		}}
		for path, q := range examples {
			fields := strings.Split(path, ".")
			parent := values
			for _, field := range fields[:len(fields)-1] {
				if parent[field] == nil {
					parent[field] = map[string]any{}
				}
				parent = parent[field].(map[string]any)
			}
			parent[fields[len(fields)-1]] = q.values[0]
		}
		cmd := helm(t, "template", chart, "--values=-",
			"--set=image.registry=coredump.invalid,quickStart.enabled=true,tls.existingSecret=tls")
		cmd.Stdin = strings.NewReader(jsonText(t, values))
		out, err := cmd.CombinedOutput()
		if err == nil {
			return decode(t, out)
		}
		before := len(examples)
		for _, match := range rejectedPath.FindAllStringSubmatch(string(out), -1) {
			delete(examples, strings.ReplaceAll(match[1], "/", ".")+match[2])
		}
		if len(examples) == before {
			t.Fatalf("Helm names no invalid value: %v\n%s", err, out)
		}
	}
}

// If all keys of a section are commented out, YAML reads it as null, and Helm removes its defaults.
func TestEmptySectionIsAcceptedOrNamed(t *testing.T) {
	t.Parallel()
	const features = "image.registry=coredump.invalid,store.url=s3://coredumps,tls.existingSecret=tls,capture.exitLogs=true," +
		"notify.alertmanagers={http://alertmanager},monitoring.prometheusOperator=true,"
	needed := strings.Fields(`store store.secrets quickStart image capture retention tls nodehandler apiserver gc
		networkPolicy monitoring`)
	for _, path := range needed {
		name := path[strings.LastIndex(path, ".")+1:]
		checkRejected(t, map[string]string{features + path + "=null": "missing property '" + name + "'"})
	}
	render(t, "--set=store.secrets=null,"+quickStart)

	// A section hides those inside it, so each depth needs a run of Helm.
	byDepth := map[int]string{}
	for _, path := range sections("", defaultValues(t)) {
		if !slices.Contains(needed, path) {
			byDepth[strings.Count(path, ".")] += path + "=null,"
		}
	}
	for _, empty := range byDepth {
		render(t, "--set="+features+empty)
	}
}

// sections returns the paths of all maps in values. Each path begins with prefix.
func sections(prefix string, values map[string]any) (paths []string) {
	for name, value := range values {
		if fields, ok := value.(map[string]any); ok {
			paths = append(append(paths, prefix+name), sections(prefix+name+".", fields)...)
		}
	}
	return paths
}

// defaultValues returns the content of values.yaml.
func defaultValues(t *testing.T) (values map[string]any) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(chart, "values.yaml"))
	if err := errors.Join(err, utilyaml.Unmarshal(data, &values)); err != nil {
		t.Fatal(err)
	}
	return values
}
