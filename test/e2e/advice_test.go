// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// These paths are the same on this machine and in their images, so that gdb finds the programs.
var (
	// adviceDir contains the files of adviceImage.
	adviceDir = dir + "/advice"
	// thumbnails is a program with cgo in runtimesImage.
	thumbnails = dir + "/thumbnails"
)

func buildAdvice(t *testing.T) image.Image {
	compilers := stacktest.Runtimes(t, "javac")
	tomcat := filepath.Join(shared.repo, "_output/libtomcat10-java/usr/share/java")
	if _, err := os.Stat(tomcat); err != nil || len(compilers) == 0 {
		required.Missing(t, "the image needs Tomcat of Debian, and Java, which needs micromamba")
	}
	stacktest.Run(t, "sh", "-ec", `rm -rf $0; mkdir $0; cp -P $2/*.jar $0
		$1/javac -g -proc:none -cp "$0/*" -d $0 advice/Cart.java advice/Scanner.java heap/Shop.java
		$1/jlink -J-XX:TieredStopAtLevel=1 --add-modules=java.desktop,java.instrument,java.management,java.security.jgss --output=$0/runtime
		gcc -O2 -g -shared -fPIC -o $0/libscanner.so advice/scanner.c`, adviceDir, filepath.Dir(compilers[0]), tomcat)
	files, err := cluster.Programs(t.Context(), adviceDir+"/runtime/bin/java",
		adviceDir+"/runtime/lib/server/libjvm.so", adviceDir+"/runtime/lib/libzip.so")
	required.NoError(t, err)
	required.NoError(t, filepath.WalkDir(adviceDir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			files[path[1:]] = path
		}
		return err
	}))
	return image.Image{Files: files}
}

// journey is the way from a pod that leaves no dump to that dump.
type journey struct {
	image   string
	command []string
	// change completes the pod. It can be nil.
	change func(*corev1.PodSpec, *corev1.Container)
	// cause is a part of the first two lines of info, and of the overview.
	cause string
	// steps are all steps that info must advise, in the order of adviceSteps.
	steps []string
	// opens is in the backtrace of gdb, if the journey ends in a core. Otherwise, open checks the
	// downloaded file.
	opens string
	open  func(t *testing.T, file string)
}

// TestAdviceLeadsToADump starts a plain pod of each runtime, with its program as PID 1. It applies
// what info advises in one rollout, and opens the dump with the command that info then prints.
func TestAdviceLeadsToADump(t *testing.T) {
	const (
		share    = "shareProcessNamespace: true"
		mount    = "mount an emptyDir at /dumps"
		annotate = "pod annotation coredump.example.io/collect-volume: /dumps"
		dumpOn   = "-XX:+HeapDumpOnOutOfMemoryError"
	)
	java := func(args ...string) []string {
		return append([]string{adviceDir + "/runtime/bin/java", "-XX:TieredStopAtLevel=1", "-cp", adviceDir + ":" + adviceDir + "/*"}, args...)
	}
	hasOrders := func(t *testing.T, file string) { checkObjects(t, file, "Shop$Order", 10_000) }
	journeys := map[string]journey{
		"jni": {
			image: adviceImage, command: java("Scanner", adviceDir+"/libscanner.so"),
			cause: "SIGSEGV in read_barcode", steps: []string{share}, opens: "read_barcode",
		},
		"cgo": {
			image: runtimesImage, command: []string{thumbnails},
			cause: "SIGSEGV: segmentation violation", steps: []string{share, "environment variable GOTRACEBACK=crash"}, opens: "scale_image",
		},
		"tomcat": {
			image: adviceImage, command: java("-Xmx32m", "Cart"),
			change: func(_ *corev1.PodSpec, c *corev1.Container) {
				port := intstr.FromInt32(8080)
				c.StartupProbe = &corev1.Probe{TCPSocket: &corev1.TCPSocketAction{Port: port}, PeriodSeconds: 1, FailureThreshold: 120}
				c.LivenessProbe = &corev1.Probe{HTTPGet: &corev1.HTTPGetAction{Path: "/cart", Port: port}, PeriodSeconds: 1, TimeoutSeconds: 30}
			},
			cause: "before the kill: java.lang.OutOfMemoryError: Java heap space",
			steps: []string{"run java with " + dumpOn + " -XX:HeapDumpPath=/dumps", mount, annotate},
			open:  func(t *testing.T, file string) { checkObjects(t, file, "Cart$Session", 1) },
		},
		"node": {
			image: languagesImage, command: []string{"node", "--max-old-space-size=16", "-e",
				`class Order { id = "order" + kept.length; items = [1] }
				const kept = []; setInterval(() => { for (let i = 0; i < 10000; i++) kept.push(new Order()) }, 10)`},
			cause: "JavaScript heap is full",
			steps: []string{"run node with --heapsnapshot-near-heap-limit=1 --diagnostic-dir=/dumps", "raise the memory limit to 576Mi", mount, annotate},
			open:  checkSnapshot,
		},
		"working-directory": {
			image: adviceImage, command: java("-Xmx16m", dumpOn, "Shop"),
			cause: "OutOfMemoryError", steps: []string{"run java with -XX:HeapDumpPath=/dumps", mount, annotate}, open: hasOrders,
		},
		"missing-directory": {
			image: adviceImage, command: java("-Xmx16m", dumpOn, "-XX:HeapDumpPath=/dumps/heap/", "Shop"),
			change: func(pod *corev1.PodSpec, _ *corev1.Container) { mountEmptyDir(pod, "/dumps") },
			cause:  "OutOfMemoryError", steps: []string{mount + "/heap", annotate + "/heap"}, open: hasOrders,
		},
		"dotnet": {
			image: runtimesImage, command: []string{dotnet, payDLL, "oom"},
			cause: ".NET heap is full",
			steps: []string{"environment variables DOTNET_DbgEnableMiniDump=1 DOTNET_DbgMiniDumpName=/dumps/dump.%t", mount, annotate},
			open: func(t *testing.T, file string) { // only NuGet has dotnet-dump
				if out := stacktest.Run(t, "gdb", "-nx", "-batch", "-ex", "info proc mappings", "--core", file); !strings.Contains(out, payDLL) {
					t.Errorf("gdb finds these files in the dump, want %s:\n%s", payDLL, out)
				}
			},
		},
	}
	f := collectSideBySide(t)
	tests := map[string]func(*testing.T, mode){}
	for name, j := range journeys {
		tests[name] = func(t *testing.T, _ mode) { f.followAdvice(t, name, j) }
	}
	together(t, pipe, tests)
}

// TestAdviceSavesAHeapDumpInItsPod runs the command that info prints for a dump that nothing has
// collected, and opens that dump.
func TestAdviceSavesAHeapDumpInItsPod(t *testing.T) {
	f := collectSideBySide(t)
	f.load(t, adviceImage)
	ns := f.namespace(t, "advice-saves")
	user := inNamespace(t, f.user(t, ns), ns)
	f.admin(t, "create", "rolebinding", "-n", ns, "view", "--clusterrole=view", "--user="+ns+"-developer")
	pod := crashing(ns, "orders", adviceDir+"/runtime/bin/java", "-Xmx16m", "-cp", adviceDir,
		"-XX:+HeapDumpOnOutOfMemoryError", "-XX:HeapDumpPath=/dumps", "Shop")
	pod.Spec.Containers[0].Image = adviceImage
	pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	mountEmptyDir(&pod.Spec, "/dumps")
	_, err := f.client(t).CoreV1().Pods(ns).Create(t.Context(), pod, metav1.CreateOptions{})
	required.NoError(t, err)
	find := func(pattern string) (match [][]byte) {
		await(t, func(ctx context.Context) error {
			out, _ := f.pluginCommand(ctx, user, "info", "pod/orders").CombinedOutput()
			if match = regexp.MustCompile(pattern).FindSubmatch(out); match == nil {
				return fmt.Errorf("info must match %q:\n%s", pattern, out)
			}
			return nil
		})
		return match
	}
	command := find(`template deletes it.\nTo keep (?:it|that file), run kubectl (annotate pod \S+ \S+ -n \S+)`)[1]
	f.admin(t, strings.Fields(string(command))...)
	download := find(`To download the .*heap dump.*, run kubectl coredump (download .*)`)[1]
	cmd := f.pluginCommand(t.Context(), user, strings.Fields(string(download))...)
	cmd.Dir = t.TempDir()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s failed with %v, want the heap dump", download, err)
	}
	checkObjects(t, filepath.Join(cmd.Dir, strings.TrimSpace(string(out))), "Shop$Order", 10_000)
}

// adviceSteps applies the steps that info can advise to a pod. Each function gets the value that
// its pattern has found.
var adviceSteps = []struct {
	pattern *regexp.Regexp
	apply   func(pod *corev1.PodTemplateSpec, c *corev1.Container, value string)
}{
	{regexp.MustCompile(`shareProcessNamespace: (true)`), func(pod *corev1.PodTemplateSpec, _ *corev1.Container, _ string) {
		pod.Spec.ShareProcessNamespace = new(true)
	}},
	{regexp.MustCompile(`environment variables?((?: \w+=\S*[^\s.])+)`), func(_ *corev1.PodTemplateSpec, c *corev1.Container, value string) {
		for variable := range strings.FieldsSeq(value) {
			name, value, _ := strings.Cut(variable, "=")
			c.Env = append(c.Env, corev1.EnvVar{Name: name, Value: value})
		}
	}},
	{regexp.MustCompile(`(?:run \w+|its size) with((?: -\S*[^\s.])+)`), func(_ *corev1.PodTemplateSpec, c *corev1.Container, value string) {
		c.Command = slices.Insert(c.Command, 1, strings.Fields(value)...)
	}},
	{regexp.MustCompile(`raise the memory limit to (\d+Mi)`), func(_ *corev1.PodTemplateSpec, c *corev1.Container, value string) {
		c.Resources.Limits[corev1.ResourceMemory] = resource.MustParse(value)
	}},
	{regexp.MustCompile(`mount an emptyDir at ([\w/]+)`), func(pod *corev1.PodTemplateSpec, _ *corev1.Container, value string) {
		mountEmptyDir(&pod.Spec, value)
	}},
	{regexp.MustCompile(`pod annotation (\S+: [\w/]+)`), func(pod *corev1.PodTemplateSpec, _ *corev1.Container, value string) {
		key, value, _ := strings.Cut(value, ": ")
		metav1.SetMetaDataAnnotation(&pod.ObjectMeta, key, value)
	}},
}

func mountEmptyDir(pod *corev1.PodSpec, path string) {
	name := filepath.Base(path)
	pod.Volumes = append(pod.Volumes, corev1.Volume{Name: name, EmptyDir: &corev1.EmptyDirVolumeSource{}})
	pod.Containers[0].VolumeMounts = append(pod.Containers[0].VolumeMounts, corev1.VolumeMount{Name: name, MountPath: path})
}

func (f *fixture) followAdvice(t *testing.T, name string, j journey) {
	f.loadImagesOf(t, j.image)
	ns := f.namespace(t, "advice-"+name)
	user := inNamespace(t, f.user(t, ns), ns)
	f.admin(t, "create", "rolebinding", "-n", ns, "view", "--clusterrole=view", "--user="+ns+"-developer")
	home := t.TempDir()
	plugin := func(ctx context.Context, args ...string) (string, error) {
		cmd := f.pluginCommand(ctx, user, args...)
		cmd.Dir = home
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	// awaitOutput repeats a command until its output matches, because uploads take time.
	awaitOutput := func(pattern string, args ...string) (out string) {
		await(t, func(ctx context.Context) error {
			if out, _ = plugin(ctx, args...); !regexp.MustCompile(pattern).MatchString(out) {
				return fmt.Errorf("%q must match %q:\n%s", args, pattern, out)
			}
			return nil
		})
		t.Logf("%q prints:\n%s", args, out)
		return out
	}

	template := corev1.PodTemplateSpec{Labels: map[string]string{"app": name}, Spec: crashing(ns, "", j.command...).Spec}
	template.Spec.RestartPolicy = corev1.RestartPolicyAlways
	c := &template.Spec.Containers[0]
	c.Image = j.image
	c.WorkingDir = "/tmp"
	c.Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("160Mi")}
	if j.change != nil {
		j.change(&template.Spec, c)
	}
	deployments := f.client(t).AppsV1().Deployments(ns)
	deployment := &appsv1.Deployment{Name: name, Spec: appsv1.DeploymentSpec{
		Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: template,
		Strategy: appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType},
	}}
	_, err := deployments.Create(t.Context(), deployment, metav1.CreateOptions{})
	required.NoError(t, err)
	defer f.admin(t, "delete", "deployments", "--all", "-n", ns, "--wait=false")

	cause := regexp.QuoteMeta(j.cause)
	workload := "deployment/" + name
	advice := awaitOutput(`\A(.*\n)?.*`+cause+`(?s:.*)--all shows`, "info", workload)
	awaitOutput(cause, "info")
	var steps []string
	for _, step := range adviceSteps {
		for _, m := range step.pattern.FindAllStringSubmatch(advice, -1) {
			steps = append(steps, m[0])
			step.apply(&deployment.Spec.Template, c, m[1])
		}
	}
	if !slices.Equal(steps, j.steps) {
		t.Fatalf("info advises %q, want %q", steps, j.steps)
	}
	_, err = deployments.Update(t.Context(), deployment, metav1.UpdateOptions{})
	required.NoError(t, err)

	command := `To download the (?:heap dump|file of).*, run kubectl coredump (download .*)` // not one of another run
	if j.open == nil {
		command = `run kubectl coredump (debug .*)`
	}
	out := awaitOutput(command, "info", workload)
	if strings.Contains(out, "rollout undo") || strings.Contains(out, "Changed in") {
		t.Error("info blames the rollout that has added the settings, want no change and no rollback")
	}
	args := strings.Fields(regexp.MustCompile(command).FindStringSubmatch(out)[1])
	if j.open == nil {
		awaitOutput(`(?m)^#\d+ .*\b`+j.opens+` \(`, append(args, "--sysroot=/", "--", "-batch", "-ex", "thread apply all bt")...)
		return
	}
	out, err = plugin(t.Context(), args...)
	files, _ := os.ReadDir(home)
	if err != nil || len(files) != 1 {
		t.Fatalf("%q writes %v, want one file: %v\n%s", args, files, err, out)
	}
	j.open(t, filepath.Join(home, files[0].Name()))
}

// checkSnapshot checks that a heap snapshot has the objects that have filled the heap.
func checkSnapshot(t *testing.T, file string) {
	parser := os.Getenv("COREDUMP_HEAP_PARSER")
	if parser == "" {
		required.Missing(t, "the parser of heap snapshots needs npm")
	}
	out := stacktest.Run(t, "node", "-p", `require(process.argv[1]).decode_bytes(fs.readFileSync(process.argv[2])).get_class_counts(["Order"])[0]`, parser, file)
	if n, _ := strconv.Atoi(strings.TrimSpace(out)); n < 10_000 {
		t.Errorf("the parser of VS Code counts %q orders, want those that have filled the heap", out)
	}
}
