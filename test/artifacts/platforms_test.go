// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/diff"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"example.io/coredump/test/required"
)

// The default AppArmor profile denies access to the namespaces of the host. kube-apiserver rejects
// manifests with fields that it does not know.
func TestSocketModeRunsWithoutAppArmorProfile(t *testing.T) {
	t.Parallel()
	const annotation = "container.apparmor.security.beta.kubernetes.io/nodehandler"
	for _, tc := range []struct {
		version, mode     string
		field, annotation bool
	}{
		{oldest, "socket", false, true}, {"1.29.9-eks-2d98532", "socket", false, true},
		{"1.30.1-gke.100", "socket", true, false}, {"1.37.0", "socket", true, false},
		{oldest, "pipe", false, false}, {"1.37.0", "file", false, false},
	} {
		p := pod(t, render(t, "--kube-version="+tc.version, "--set=nodehandler.podAnnotations.team=a,capture.mode="+tc.mode), "nodehandler")
		profile := p.Spec.Containers[0].SecurityContext.AppArmorProfile
		if got := profile != nil && profile.Type == corev1.AppArmorProfileTypeUnconfined; got != tc.field {
			t.Errorf("%s, mode %s: profile %v", tc.version, tc.mode, profile)
		}
		if got := p.Annotations[annotation] == "unconfined"; got != tc.annotation || p.Annotations["team"] != "a" {
			t.Errorf("%s, mode %s: annotations %v", tc.version, tc.mode, p.Annotations)
		}
	}
	component := pod(t, build(t, "overlays/self-signed", "capture-socket"), "nodehandler")
	if component.Annotations[annotation] != "unconfined" || component.Spec.Containers[0].SecurityContext.AppArmorProfile != nil {
		t.Errorf("component capture-socket: annotations %v, security context %v", component.Annotations, component.Spec.Containers[0].SecurityContext)
	}
}

// With minAvailable, "kubectl drain" would wait forever for the only pod.
func TestSinglePodOfAPIServerCanBeEvicted(t *testing.T) {
	t.Parallel()
	for version, want := range map[string]policyv1.UnhealthyPodEvictionPolicyType{oldest: "", "1.27.3-gke.100": policyv1.AlwaysAllow} {
		budget := get[*policyv1.PodDisruptionBudget](t, render(t, "--kube-version="+version, "--set=apiserver.replicas=1"), "coredump-apiserver").Spec
		if budget.MinAvailable != nil || budget.MaxUnavailable == nil || budget.MaxUnavailable.IntValue() != 1 {
			t.Errorf("%s: budget = %+v, want maxUnavailable 1 and no minAvailable", version, budget)
		}
		if got := ptr.Deref(budget.UnhealthyPodEvictionPolicy, ""); got != want {
			t.Errorf("%s: unhealthyPodEvictionPolicy %q, want %q", version, got, want)
		}
	}
}

// On EKS with Calico or Cilium, kube-apiserver reaches only the addresses of the nodes.
func TestAPIServerCanUseTheNetworkOfTheNode(t *testing.T) {
	t.Parallel()
	all := render(t, "--set=apiserver.hostNetwork=true")
	spec := pod(t, all, "apiserver").Spec
	if !spec.HostNetwork || spec.DNSPolicy != corev1.DNSClusterFirstWithHostNet {
		t.Errorf("hostNetwork %t, dnsPolicy %s", spec.HostNetwork, spec.DNSPolicy)
	}
	// A cluster can have as many nodes as pods. None of them has a free port for another pod.
	if update := get[*appsv1.Deployment](t, all, "coredump-apiserver").Spec.Strategy.RollingUpdate; update.MaxUnavailable.IntValue() != 1 {
		t.Errorf("an update would wait forever: %+v", update)
	}
}

// The Prometheus Operator of OpenShift rejects endpoints that read files of Prometheus.
func TestServiceMonitorReadsNoFiles(t *testing.T) {
	t.Parallel()
	all := render(t, "--set=monitoring.prometheusOperator=true")
	i := slices.IndexFunc(all, func(o runtime.Object) bool { return o.GetObjectKind().GroupVersionKind().Kind == "ServiceMonitor" })
	text, err := json.Marshal(all[i])
	if err != nil {
		t.Fatal(err)
	}
	if regexp.MustCompile(`"\w+File":`).Match(text) || !strings.Contains(string(text), `"authorization":{"credentials":{"key":"token","name":"coredump-metrics"}}`) {
		t.Errorf("ServiceMonitor = %s, want the token from the Secret coredump-metrics, and no files", text)
	}
	if token := get[*corev1.Secret](t, all, "coredump-metrics"); token.Type != corev1.SecretTypeServiceAccountToken {
		t.Errorf("the type of the Secret is %s", token.Type)
	}
}

// These pods can tolerate all taints, including the ones that keep other pods off virtual nodes.
func TestPodsForEachNodeAvoidVirtualNodes(t *testing.T) {
	t.Parallel()
	const (
		notVirtual = `{key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate]},
			{key: type, operator: NotIn, values: [virtual-kubelet]}`
		terms     = `requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: `
		byDefault = terms + `[{matchExpressions: [` + notVirtual + `]}]}`
		pool      = `{key: pool, operator: Exists}`
		name      = `matchFields: [{key: metadata.name, operator: In, values: [a]}]`
		preferred = `preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {` + name + `}}]`
		pods      = `podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone}]}`
	)
	check := func(what string, spec corev1.PodSpec, affinity string) {
		t.Helper()
		want := &corev1.Affinity{}
		required.NoError(t, yaml.UnmarshalStrict([]byte(affinity), want))
		if d := diff.Diff(want, spec.Affinity); d != "" {
			t.Errorf("%s: the expected (-) and the actual (+) affinity differ:\n%s", what, d)
		}
	}
	for _, tc := range []struct{ own, want string }{
		{`null`, `nodeAffinity: {` + byDefault + `}`},
		{`{nodeAffinity: {` + preferred + `}, ` + pods + `}`, `{nodeAffinity: {` + preferred + `, ` + byDefault + `}, ` + pods + `}`},
		{
			`nodeAffinity: {` + terms + `[{matchExpressions: [` + pool + `]}, {` + name + `}, {}]}}`,
			`nodeAffinity: {` + terms + `[{matchExpressions: [` + pool + `, ` + notVirtual + `]},
				{` + name + `, matchExpressions: [` + notVirtual + `]}, {}]}}`,
		},
	} {
		own, err := yaml.YAMLToJSON([]byte(tc.own))
		required.NoError(t, err)
		all := render(t, "--set-json=nodehandler.affinity="+string(own), "--set-json=gc.affinity="+string(own))
		check("Job of helm uninstall with "+tc.own, get[*batchv1.Job](t, all, "coredump-uninstall").Spec.Template.Spec, tc.want)
		check("second pod of helm test with "+tc.own, get[*corev1.Pod](t, all, "coredump-test").Spec, tc.want)
		check("node handler with "+tc.own, pod(t, all, "nodehandler").Spec, tc.want)
		check("helm uninstall with "+tc.own, get[*appsv1.DaemonSet](t, all, "coredump-uninstall").Spec.Template.Spec, tc.want)
		check("helm test with "+tc.own, get[*corev1.Pod](t, all, "coredump-test-exit").Spec, tc.want)
	}
	for _, dir := range []string{"base", "uninstall"} {
		check(dir, list[*appsv1.DaemonSet](build(t, dir))[0].Spec.Template.Spec, `nodeAffinity: {`+byDefault+`}`)
	}
}

func TestRequiredAffinityWithoutTermsIsRejected(t *testing.T) {
	t.Parallel()
	const key = "nodehandler.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution"
	for _, value := range []string{`{}`, `[{}]`, `{"nodeSelectorTerm": [{}]}`, `{"nodeSelectorTerms": []}`, `{"nodeSelectorTerms": {"a": {}}}`} {
		out, err := helm(t, "template", chart, "--set-json="+key+"="+value,
			"--set=image.registry=coredump.invalid,store.url=s3://coredumps,tls.existingSecret=tls").CombinedOutput()
		if err == nil || !strings.Contains(string(out), key+" needs nodeSelectorTerms") {
			t.Errorf("with %s, helm returns %v, want a failure that names the value:\n%.500s", value, err, out)
		}
	}
}

func TestOpenShiftIsRecognizedByItsAPI(t *testing.T) {
	t.Parallel()
	all := render(t, "--api-versions=security.openshift.io/v1")
	get[*rbacv1.Role](t, all, "coredump-scc-nonroot-v2")
	if d := diff.Diff(canonical(t, render(t, "--set=openshift=true")), canonical(t, all)); d != "" {
		t.Errorf("the objects for the value (-) and for the API (+) differ:\n%s", d)
	}
}

func TestGKEChangesNoDefault(t *testing.T) {
	t.Parallel()
	got := canonical(t, render(t, "--kube-version=1.34.1-gke.100"))
	if d := diff.Diff(canonical(t, render(t, "--kube-version=1.34.1")), got); d != "" {
		t.Errorf("the objects for other clusters (-) and for GKE (+) differ:\n%s", d)
	}
}

// The Service, the probes and the NetworkPolicy refer to the name of the port.
func TestAPIServerCanUseAnotherPort(t *testing.T) {
	t.Parallel()
	c := pod(t, render(t, "--set-json=apiserver.port=10250"), "apiserver").Spec.Containers[0]
	want := []corev1.ContainerPort{{Name: "https", ContainerPort: 10250}}
	if !slices.Contains(c.Args, "--secure-port=10250") || !slices.Equal(c.Ports, want) {
		t.Errorf("the API server has the arguments %q and the ports %v, want 10250 in both", c.Args, c.Ports)
	}
}
