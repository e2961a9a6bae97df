// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"io"
	"log"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/test/required"
)

const chart = "helm/coredump"

// helm returns a command of Helm. COREDUMP_HELM is the path of the program.
func helm(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	program := os.Getenv("COREDUMP_HELM")
	if program == "" {
		required.Missing(t, `no helm; run with COREDUMP_HELM="$(hack/build-tools.sh helm)/helm"`)
	}
	return exec.CommandContext(t.Context(), program, args...)
}

// render returns the objects of the chart with the given values, in the form of --set. It sets
// tls.existingSecret, because Helm needs more time for generating keys than for the rest.
func render(t *testing.T, args ...string) objects {
	t.Helper()
	return renderChart(t, chart, args...)
}

// chartWith returns a copy of the chart in which one file has the given content.
func chartWith(t *testing.T, file string, content []byte) string {
	t.Helper()
	dir := t.TempDir()
	required.NoError(t, os.CopyFS(dir, os.DirFS(chart)))
	required.NoError(t, os.WriteFile(filepath.Join(dir, file), content, 0o600))
	return dir
}

// renderChart is like render, for the chart in a directory.
func renderChart(t *testing.T, dir string, args ...string) objects {
	t.Helper()
	args = append([]string{"template", "coredump", dir, "--namespace=" + namespace,
		"--set=image.registry=coredump.invalid,store.url=s3://coredumps,tls.existingSecret=tls"}, args...)
	cmd := helm(t, args...)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("helm %q: %v\n%s", args, err, err.(*exec.ExitError).Stderr)
	}
	return decode(t, out)
}

func TestChartPassesLint(t *testing.T) {
	t.Parallel()
	if out, err := helm(t, "lint", "--strict", "--set=image.registry=coredump.invalid,store.url=s3://coredumps", chart).CombinedOutput(); err != nil {
		t.Errorf("helm lint failed: %v\n%s", err, out)
	}
}

func TestUninstallSupportsUnusualDirectories(t *testing.T) {
	t.Parallel()
	all := render(t, "--show-only=templates/uninstall.yaml", "--set=capture.dumpDir=/core_dumps,capture.hostDir=/a/B_c/coredump")
	spec := get[*appsv1.DaemonSet](t, all, "coredump-uninstall").Spec.Template.Spec
	got := mounts(&spec, &spec.InitContainers[0])
	for _, want := range []string{"/ /host", "/a/B_c /host/a/B_c", "/run /host/run"} {
		if !slices.Contains(got, want) {
			t.Errorf("mounts %q, want %q", got, want)
		}
	}
	for _, v := range spec.Volumes {
		if problems := validation.IsDNS1123Label(v.Name); problems != nil {
			t.Errorf("volume %q: %v", v.Name, problems)
		}
	}
}

func TestChartCanBeInstalledFromRegistry(t *testing.T) {
	t.Parallel()
	server := httptest.NewTestServer(t, registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	server.Start()
	charts := "oci://" + strings.TrimPrefix(server.URL, "http://") + "/charts"
	dir := t.TempDir()
	for _, args := range [][]string{
		{"package", chart, "--version=1.2.3", "--app-version=v1.2.3", "--destination=" + dir},
		{"push", dir + "/coredump-1.2.3.tgz", charts, "--plain-http"},
	} {
		if out, err := helm(t, args...).CombinedOutput(); err != nil {
			t.Fatalf("helm %q: %v\n%s", args, err, out)
		}
	}
	out, err := helm(t, "template", charts+"/coredump", "--plain-http", "--set=image.registry=registry.example.com/x,store.url=s3://coredumps,monitoring.prometheusOperator=true").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"registry.example.com/x/gc:v1.2.3", "alert: CoredumpNotCapturing"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("the chart does not contain %q", want)
		}
	}
}

// quickStart.enabled replaces store.url, also when an upgrade sets only the latter.
func TestNotesNameTheIgnoredStore(t *testing.T) {
	t.Parallel()
	out, err := helm(t, "install", "coredump", chart, "--dry-run=client",
		"--set=image.registry=coredump.invalid,store.url=s3://coredumps,"+quickStart).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "coredump-quick-start, not in store.url.") {
		t.Errorf("helm install returned %v, want success and notes that name the ignored store:\n%s", err, out)
	}
}

func TestChartRequiresValuesOnlyWhereItUsesThem(t *testing.T) {
	t.Parallel()
	const valid = "image.registry=coredump.invalid,tls.existingSecret=tls," + quickStart + ","
	for _, name := range []string{"gc.schedule", "quickStart.image", "quickStart.size", "monitoring.namespace"} {
		checkRejected(t, map[string]string{valid + name + "=null": name + " is empty"})
	}
	render(t, "--set=quickStart.image=null,quickStart.size=null,networkPolicy.enabled=false,monitoring.namespace=null")
	render(t, "--set=quickStart.enabled=true,quickStart.temporary=true,capture.mode=none,quickStart.size=null")
	render(t, "--set=capture.nodeSetupImage=null,capture.kubeletDir=null,notify.replicas=null")
}

func TestChartRejectsInvalidValues(t *testing.T) {
	t.Parallel()
	const valid = "image.registry=coredump.invalid,store.url=s3://coredumps,tls.existingSecret=tls,"
	missing := map[string]string{
		valid + "capture.mode=null":       "capture.mode is empty: set it to pipe, socket, file or none",
		valid + "apiserver.replicas=null": "apiserver.replicas is empty: set it to at least 1",
		"image.registry=coredump.invalid": "store.url is required, such as s3://",
		"store.url=s3://coredumps":        "image.registry is required: the REGISTRY of \"make push\"",
	}
	for values, want := range missing {
		checkRejected(t, map[string]string{values: want})
	}
	checkRejected(t, map[string]string{
		"image.registry=https://example.com":  "at '/image/registry'",
		"store.uri=s3://coredumps":            "'uri' not allowed",
		"capture.mode=pip":                    "one of 'pipe', 'socket', 'file'",
		"capture.dumpDir=coredump":            "at '/capture/dumpDir'",
		"nodehandler.replicas=2":              "at '/nodehandler/replicas'",
		"gc.port=10250":                       "at '/gc/port'",
		"apiserver.port=443":                  "at '/apiserver/port'",
		"gc.hostNetwork=true":                 "at '/gc/hostNetwork'",
		"enabled=false":                       "at '/enabled'",
		"nodehandler.extraArgs={/dumps}":      "at '/nodehandler/extraArgs/0'",
		"retention.namespaces.shop.max=1":     "'max' not allowed",
		"gc.extraArg={--dry-run}":             "'extraArg' not allowed",
		"networkPolicy.egressPorts={s3}":      "at '/networkPolicy/egressPorts/0'",
		"tls.source=cert-manager":             "'source' not allowed",
		"image.pullPolicy=always":             "at '/image/pullPolicy'",
		"monitoring.prometheusOperator=\"1\"": "at '/monitoring/prometheusOperator'",
	})
}

// checkRejected checks the error of Helm for each value. Helm lists all values that the schema
// forbids, so one run is enough for them.
func checkRejected(t *testing.T, invalid map[string]string) {
	t.Helper()
	args := []string{"template", chart}
	for value := range invalid {
		args = append(args, "--set="+value)
	}
	out, err := helm(t, args...).CombinedOutput()
	for value, want := range invalid {
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v, want %q in\n%s", value, err, want, out)
		}
	}
}

func TestChartMountsOwnSecrets(t *testing.T) {
	all := render(t, "--set=store.secrets.gc=mine,tls.existingSecret=certificate")
	if got := pod(t, all, "gc").Spec.Volumes; !slices.ContainsFunc(got, func(v corev1.Volume) bool { return v.Secret != nil && v.Secret.SecretName == "mine" }) {
		t.Errorf("gc has the volumes %v", got)
	}
	if got := pod(t, all, "apiserver").Spec.Volumes[0].Secret.SecretName; got != "certificate" || len(list[*corev1.Secret](all)) != 0 {
		t.Errorf("apiserver mounts the certificate %s; the chart creates %d Secrets", got, len(list[*corev1.Secret](all)))
	}
}

// Helm reads the numbers in values files as floating-point numbers.
func TestChartKeepsNumbersInEnvironment(t *testing.T) {
	t.Parallel()
	env := pod(t, render(t, `--set-json=gc.env={"LIMIT":10000000,"DEBUG":true}`), "gc").Spec.Containers[0].Env
	for _, want := range []corev1.EnvVar{{Name: "LIMIT", Value: "10000000"}, {Name: "DEBUG", Value: "true"}} {
		if !slices.Contains(env, want) {
			t.Errorf("%v is not among %v", want, env)
		}
	}
}

func TestChartAllowsConnectionsToStore(t *testing.T) {
	t.Parallel()
	const port80 = `{"ports":[{"protocol":"TCP","port":80}],"to":[` +
		`{"ipBlock":{"cidr":"0.0.0.0/0","except":["169.254.0.0/16"]}},` +
		`{"ipBlock":{"cidr":"::/0","except":["fe80::/10","fd00:ec2::254/128"]}},{"namespaceSelector":{}}]}`
	allOf := func(namespace string) string {
		return `{"to":[{"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"` + namespace + `"}}}]}`
	}
	const endpoint = "store.url=s3://coredumps?path-style=true&endpoint="
	for values, want := range map[string]struct {
		ports []int32 // that are allowed for all addresses, besides those of DNS
		rule  string  // the further rule
	}{
		quickStart:                          {ports: []int32{7070}},
		endpoint + "https://s3.example.com": {},
		endpoint + "https://minio.example.com:9000&region=a":      {ports: []int32{9000}},
		endpoint + "http%3A%2F%2Fs3.example.com%3a9000":           {ports: []int32{9000}},
		endpoint + "http://[2001:db8::1]:9000/account":            {ports: []int32{9000}},
		endpoint + "https://key:sec%ret@s3.example.com":           {}, // only the programs reject it
		endpoint + "http://s3.example.com":                        {rule: port80},
		endpoint + "http://s3.eu.svcs.example.com":                {rule: port80},
		endpoint + "http://rook-ceph-rgw-a.rook-ceph.svc:80":      {[]int32{80}, allOf("rook-ceph")},
		endpoint + "https://minio.tenant.svc":                     {rule: allOf("tenant")},
		endpoint + "http%3A%2F%2Fminio.1000.svc.cluster.local%2F": {rule: allOf("1000")},
	} {
		all := render(t, "--show-only=templates/networkpolicy.yaml", "--set=networkPolicy.egressPorts=null,"+values)
		rules := get[*networkingv1.NetworkPolicy](t, all, "egress").Spec.Egress
		var ports []int32
		for _, p := range rules[0].Ports[2:] {
			ports = append(ports, p.Port.IntVal)
		}
		if !slices.Equal(ports, want.ports) || rules[0].To != nil {
			t.Errorf("with %s, the first rule is %s, want DNS and the ports %v for all addresses", values, jsonText(t, rules[0]), want.ports)
		}
		if got := jsonText(t, rules[1:]); got != "["+want.rule+"]" {
			t.Errorf("with %s, the further rules are %s, want [%s]", values, got, want.rule)
		}
	}
}

// With "helm upgrade --reuse-values", the value can be missing.
func TestImageOfNodeSetupCanComeFromAMirror(t *testing.T) {
	t.Parallel()
	const image = "mirror.example.com/busybox:1"
	all := render(t, "--set=capture.mode=file,capture.nodeSetup=true,capture.nodeSetupImage="+image)
	if got := pod(t, all, "nodehandler").Spec.InitContainers[0].Image; got != image {
		t.Errorf("the image is %s, want %s", got, image)
	}
}

func TestQuickStartTurnsTheDirectUploadOff(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]bool{
		quickStart: true, quickStart + ",capture.mode=socket": true, "capture.mode=pipe": false,
	} {
		c := pod(t, render(t, "--set="+values), "nodehandler").Spec.Containers[0]
		off := slices.Contains(c.Env, corev1.EnvVar{Name: "COREDUMP_DIRECT_UPLOAD", Value: "false"})
		if off != want || strings.Contains(strings.Join(c.Args, " "), "direct-upload") {
			t.Errorf("with %s, the node handler has %q and %v; want no flag, and COREDUMP_DIRECT_UPLOAD=false: %t", values, c.Args, c.Env, want)
		}
	}
}

// Helm 4 refuses a variable that occurs twice.
func TestOwnValueForTheDirectUploadReplacesThatOfQuickStart(t *testing.T) {
	t.Parallel()
	const name = "COREDUMP_DIRECT_UPLOAD"
	env := pod(t, render(t, "--set="+quickStart+",nodehandler.env."+name+"=true"), "nodehandler").Spec.Containers[0].Env
	got := slices.DeleteFunc(env, func(v corev1.EnvVar) bool { return v.Name != name })
	if want := []corev1.EnvVar{{Name: name, Value: "true"}}; !slices.Equal(got, want) {
		t.Errorf("the node handler has %v, want %v", got, want)
	}
}

// TestComponentsCorrespondToValues checks the same for kustomize.
func TestNodeHandlerKnowsOfNodeSetup(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]bool{
		"capture.mode=file,capture.nodeSetup=true":   true,
		"capture.mode=file":                          false,
		"capture.mode=pipe,capture.nodeSetup=true":   false,
		"capture.mode=socket,capture.nodeSetup=true": false,
		"capture.mode=none,capture.nodeSetup=true":   false,
	} {
		env := pod(t, render(t, "--set="+values), "nodehandler").Spec.Containers[0].Env
		if got := slices.Contains(env, corev1.EnvVar{Name: "COREDUMP_NODE_SETUP", Value: "true"}); got != want {
			t.Errorf("with %s, the node handler has COREDUMP_NODE_SETUP=true: %t, want %t", values, got, want)
		}
	}
}

func TestPodOfNodeHandlerOutlivesItsShutdownGrace(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "values.yaml") // Helm reads its numbers as floats
	required.NoError(t, os.WriteFile(file, []byte("nodehandler: {shutdownGraceSeconds: 180}"), 0o600))
	for argument, want := range map[string]struct {
		flag string
		pod  int64
	}{
		"--set=":           {"60s", 90},
		"--values=" + file: {"180s", 210},
		"--set=nodehandler.shutdownGraceSeconds=0":           {"0s", 30},
		"--set=nodehandler.extraArgs={--shutdown-grace=75s}": {"75s", 90},
	} {
		spec := pod(t, render(t, argument), "nodehandler").Spec
		var flag string
		for _, arg := range spec.Containers[0].Args {
			if value, ok := strings.CutPrefix(arg, "--shutdown-grace="); ok {
				flag = value // the last one applies
			}
		}
		if got := *spec.TerminationGracePeriodSeconds; flag != want.flag || got != want.pod {
			t.Errorf("with %s, --shutdown-grace is %s and the pod has %d seconds, want %s and %d", argument, flag, got, want.flag, want.pod)
		}
	}
	for _, program := range []string{"apiserver", "gc", "notify"} {
		out, err := helm(t, "template", chart, "--set="+program+".shutdownGraceSeconds=60").CombinedOutput()
		if want := "/" + program + "/shutdownGraceSeconds"; err == nil || !strings.Contains(string(out), want) {
			t.Errorf("Helm prints %q, want an error about %s, which has no effect", out, want)
		}
	}
}

func TestChartPinsImages(t *testing.T) {
	t.Parallel()
	digest := "sha256:" + strings.Repeat("0a", 32)
	all := render(t, "--set=image.registry=registry.example.com/x,image.tag=v2,image.digests.gc="+digest)
	for program, want := range map[string]string{"gc": "registry.example.com/x/gc:v2@" + digest, "apiserver": "registry.example.com/x/apiserver:v2"} {
		if got := pod(t, all, program).Spec.Containers[0].Image; got != want {
			t.Errorf("image %s, want %s", got, want)
		}
	}
}

// TestChartCanBeADependency enables and disables the chart with a value of a parent chart.
func TestChartCanBeADependency(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	if err := os.CopyFS(filepath.Join(parent, "charts/coredump"), os.DirFS(chart)); err != nil {
		t.Fatal(err)
	}
	metadata := "{apiVersion: v2, name: platform, version: 1.0.0, dependencies: [{name: coredump, version: " +
		image.Version[1:] + ", condition: coredump.enabled}]}"
	if err := os.WriteFile(filepath.Join(parent, "Chart.yaml"), []byte(metadata), 0o600); err != nil {
		t.Fatal(err)
	}
	for enabled, want := range map[string]int{"true": 1, "false": 0} {
		out, err := helm(t, "template", parent, "--set=coredump.image.registry=coredump.invalid,coredump.store.url=s3://coredumps,coredump.enabled="+enabled).CombinedOutput()
		if err != nil {
			t.Fatalf("helm template failed: %v\n%s", err, out)
		}
		if got := strings.Count(string(out), "name: coredump-nodehandler\n  namespace: default\n  labels:"); got != want {
			t.Errorf("enabled=%s: %d node handlers", enabled, got)
		}
	}
}

// oldest is the oldest supported version of Kubernetes. The manifests for kustomize work with it.
const oldest = "1.25.0"

// In JSON, kustomizeHash is the suffix of the names of generated ConfigMaps, and emptyPolicy is
// the content of base/gc-policy.yaml, which has only comments. The chart has an empty map.
var (
	kustomizeHash = regexp.MustCompile(`-[2456789bcdfghkmt]{10}"`)
	emptyPolicy   = regexp.MustCompile(`# Retention limits[^"]*"`)
)

// A cloud adds its identity only to new pods.
func TestAnnotationsOfAServiceAccountReplaceOnlyItsPods(t *testing.T) {
	t.Parallel()
	templates := func(annotations string) map[string]string {
		all := render(t, "--values=helm/presets/aks.yaml", "--set="+quickStart, "--set="+annotations)
		store := get[*appsv1.StatefulSet](t, all, "coredump-quick-start").Spec.Template.Annotations
		got := map[string]string{"quickStart": store["checksum/service-account"]}
		for _, program := range programs {
			got[program] = pod(t, all, program).Annotations["checksum/service-account"]
		}
		return got
	}
	for _, program := range programs {
		first, second := templates(program+".serviceAccount.annotations.id=a"), templates(program+".serviceAccount.annotations.id=b")
		for name, sum := range first {
			if own := name == program; own && (sum == "" || sum == second[name]) || !own && sum != "" {
				t.Errorf("with annotations for %s, %s has the checksums %q and %q, want different ones only for that program",
					program, name, sum, second[name])
			}
		}
	}
}

// Without the variable, Google's library remembers that a late metadata server does not exist.
func TestPresetForGKENamesTheMetadataServer(t *testing.T) {
	t.Parallel()
	all := render(t, "--values=helm/presets/gke.yaml")
	for _, program := range programs {
		want := corev1.EnvVar{Name: "GCE_METADATA_HOST", Value: "169.254.169.254"}
		if env := pod(t, all, program).Spec.Containers[0].Env; !slices.Contains(env, want) {
			t.Errorf("%s has the variables %v, want %v among them", program, env, want)
		}
	}
}
