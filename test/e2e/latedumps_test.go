// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/test/required"
)

// lateDump is a workload that writes a dump to its volume in each run.
type lateDump struct {
	image   string
	command []string
	// spec has the annotations of the pod and further fields of its container, in YAML.
	spec string
	// A user asks after each restart from first to last.
	first, last int
	// want are patterns for each answer, and overview is one for the overview.
	want     []string
	overview string
}

func lateDumps() map[string]lateDump {
	const (
		files = "annotations: {" + coredump.CollectFilesAnnotation + ": '*.jfr', coredump.example.io/max-per-hour: '2'}"
		write = "echo INFO up; read id </proc/sys/kernel/random/uuid; echo recording >/dumps/run-$id.jfr; "
	)
	return map[string]lateDump{
		"tomcat": {
			image: adviceImage,
			command: []string{adviceDir + "/runtime/bin/java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx32m",
				"-XX:+HeapDumpOnOutOfMemoryError", "-XX:HeapDumpPath=/dumps", "-cp", adviceDir + ":" + adviceDir + "/*", "Cart"},
			spec: `resources: {limits: {memory: 256Mi}}, startupProbe: {tcpSocket: {port: 8080}, periodSeconds: 2, failureThreshold: 150},
				livenessProbe: {httpGet: {path: /cart, port: 8080}, periodSeconds: 3, timeoutSeconds: 30}`,
			first: 2, last: 12, overview: "full heap, .* before the kill",
			want: []string{"liveness probe failed", "full heap, .* before the kill", `(?s)coredump download .*Cart\.SESSIONS`},
		},
		"dotnet": {
			image: runtimesImage, command: []string{"sh", "-c", "sleep 15; exec " + dotnet + " " + payDLL + " oom"},
			spec: `resources: {limits: {memory: 128Mi}},
				env: [{name: DOTNET_DbgEnableMiniDump, value: "1"}, {name: DOTNET_DbgMiniDumpName, value: /dumps/dump.%t}]`,
			first: 2, last: 8, overview: `\.NET heap is full`, want: []string{`\.NET heap is full`, "file of createdump"},
		},
		"file": {
			image: shellImage, command: []string{"sh", "-c", write + "sleep 45; echo FATAL: queue is corrupt; exit 1"}, spec: files,
			first: 1, last: 4, overview: "queue is corrupt", want: []string{"queue is corrupt", `To download .*\.jfr`},
		},
		"healthy-with-file": {
			image: shellImage, command: []string{"sh", "-c", write + "exec sleep 9999"}, spec: files,
			overview: "0 of 1 workload", want: []string{"is running", `To download .*\.jfr`},
		},
		"node": {
			image: "registry.example.com/user/cart:3.0.0",
			command: []string{"/usr/bin/node", "--max-old-space-size=16", "--heapsnapshot-near-heap-limit=1", "--diagnostic-dir=/dumps",
				"-e", `class Order { id = "order" + kept.length; items = [1] }
				const kept = []; setInterval(() => { for (let i = 0; i < 10000; i++) kept.push(new Order()) }, 500)`},
			first: 1, last: 1, overview: "JavaScript heap is full", want: []string{"JavaScript heap is full", "To download .*heap dump"},
		},
	}
}

// misleading matches what no answer about a lateDump may say.
var misleading = regexp.MustCompile(`If the program hangs|No heap dump|is not collected|is stripped|Another crash|Could not read`)

// askAboutDumps asks until the hourly limit has refused several dumps.
func (f *fixture) askAboutDumps(t *testing.T, name string, d lateDump) {
	t.Parallel()
	f.loadImagesOf(t, d.image)
	ns := f.namespace(t, "late-"+name)
	_, err := f.client(t).AppsV1().Deployments(ns).Create(t.Context(), d.deployment(t), metav1.CreateOptions{})
	required.NoError(t, err)
	ask := func(question string, want ...string) error {
		out, errs, _ := f.runPlugin(t, f.cluster.Admin, strings.Fields(question+" -n "+ns)...)
		for _, pattern := range want {
			if !regexp.MustCompile(pattern).MatchString(out) || misleading.MatchString(out) {
				return fmt.Errorf("%s prints\n%s%s\nwant %q, and not %q", question, errs, out, pattern, misleading)
			}
		}
		return nil
	}
	f.awaitRestartsOfApp(t, ns, d.first)
	await(t, func(context.Context) error { return ask("info deployment/app", d.want...) }) // for the first upload
	questions := map[string][]string{"info deployment/app": d.want}
	if d.first > 0 {
		group := "group/" + f.groupOfApp(t, ns)
		questions["info "+group] = d.want
		questions["report --with-log "+group] = d.want
	}
	for n := d.first; n <= d.last; n++ {
		restarts := f.awaitRestartsOfApp(t, ns, n)
		if restarts != 1 { // one restart is not a loop
			questions["info"] = []string{d.overview}
		}
		for question, want := range questions {
			if err := ask(question, want...); err != nil {
				t.Errorf("after %d restarts, %v", restarts, err)
			}
		}
	}
}

// deployment returns deployment/app.
func (d lateDump) deployment(t *testing.T) *appsv1.Deployment {
	pod := corev1.PodTemplateSpec{Labels: map[string]string{"app": "app"}, Spec: crashing("", "", d.command...).Spec}
	pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	c := &pod.Spec.Containers[0]
	c.Image = d.image
	c.WorkingDir = "/tmp"
	for _, part := range []any{&pod.ObjectMeta, c} {
		required.NoError(t, yaml.Unmarshal([]byte("{"+strings.ReplaceAll(d.spec, "\t", " ")+"}"), part))
	}
	mountEmptyDir(&pod.Spec, "/dumps")
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, coredump.CollectVolumeAnnotation, "/dumps")
	return &appsv1.Deployment{
		Name: "app",
		Spec: appsv1.DeploymentSpec{Selector: &metav1.LabelSelector{MatchLabels: pod.Labels}, Template: pod},
	}
}
