// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"text/template"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

// NodeName is the name of the only node.
const NodeName = "node-1"

// NodeAssets are the directories with the programs of a node, as printed by hack/build-tools.sh.
// Guest needs only Node; it has the other programs from Debian.
type NodeAssets struct {
	// Node contains kubelet and kube-scheduler.
	Node string
	// Containerd contains containerd, its shim and ctr.
	Containerd string
	// Runc contains runc.
	Runc string
	// CNI contains the network plugins.
	CNI string
	// Pause is a static program that waits for SIGTERM. By default, StartNode compiles one.
	Pause string
}

// Node consists of a scheduler, a container runtime and a kubelet. It uses the mount namespace of
// its machine, so that the paths of hostPath volumes are those of the kernel.
type Node struct {
	Cluster *Cluster
	Machine Machine
	Assets  NodeAssets

	kubelet *Process
	// importing is held during an import, and protects images.
	importing sync.Mutex
	images    []string // names of the imported images
}

// StartNode starts the node of a cluster with Options.Node and waits until it is ready. The only
// images are those of LoadImage. Cluster.Stop ends the processes of the node, and Isolated or
// hack/vm/run.sh removes the rest.
func StartNode(ctx context.Context, c *Cluster, m Machine, assets NodeAssets) (*Node, error) {
	n := &Node{Cluster: c, Machine: m, Assets: assets}
	for _, step := range []func(context.Context) error{n.startScheduler, n.startDNS, n.startContainerd, n.loadPause, n.startKubelet, n.ready} {
		if err := step(ctx); err != nil {
			return n, err
		}
	}
	return n, nil
}

func (n *Node) startScheduler(context.Context) error {
	config, err := n.Cluster.Kubeconfig("system:kube-scheduler")
	if err != nil {
		return err
	}
	_, err = n.Cluster.startProgram("kube-scheduler", filepath.Join(n.Assets.Node, "kube-scheduler"), "--kubeconfig="+config, "--leader-elect=false",
		"--authentication-kubeconfig="+config, "--authorization-kubeconfig="+config, "--bind-address=127.0.0.1")
	return err
}

// PauseImage is the image of pod sandboxes. It is imported, not pulled.
const PauseImage = "registry.example.com/pause:1"

// containerdConfig has version 2, which containerd 1 and 2 can read.
var containerdConfig = template.Must(template.New("").Parse(`version = 2
root = '{{.Dir}}/containerd'
state = '{{.Dir}}/containerd-state'
[grpc]
  address = '{{.Socket}}'
[plugins.'io.containerd.grpc.v1.cri']
  sandbox_image = '{{.Pause}}'
  disable_apparmor = true
  # Without CAP_SYS_RESOURCE, which root does not have everywhere, no score can be lower than one's own.
  restrict_oom_score_adj = true
  netns_mounts_under_state_dir = true
  [plugins.'io.containerd.grpc.v1.cri'.containerd]
    snapshotter = 'overlayfs'
    default_runtime_name = 'runc'
    [plugins.'io.containerd.grpc.v1.cri'.containerd.runtimes.runc]
      runtime_type = 'io.containerd.runc.v2'
      [plugins.'io.containerd.grpc.v1.cri'.containerd.runtimes.runc.options]
        BinaryName = '{{.Runc}}/runc'
        SystemdCgroup = false
  [plugins.'io.containerd.grpc.v1.cri'.cni]
    bin_dir = '{{.CNI}}'
    conf_dir = '{{.Dir}}/cni'
[plugins.'io.containerd.nri.v1.nri']
  disable = true
`))

var networkConfig = template.Must(template.New("").Parse(`{"cniVersion": "1.0.0", "name": "coredump-test", "plugins": [{
  "type": "bridge", "bridge": "pods0", "isGateway": true, "ipMasq": false,
  "ipam": {"type": "host-local", "dataDir": "{{.Dir}}/cni-ipam", "ranges": [[{"subnet": "{{.Range}}"}]], "routes": [{"dst": "0.0.0.0/0"}]}
}]}
`))

// The manifests expect these directories of the node.
const (
	criSocket = "/run/containerd/containerd.sock"
	podLogs   = "/var/log/pods"
)

// write writes a configuration file for the machine of the node, and returns its path.
func (n *Node) write(ctx context.Context, name string, t *template.Template, values map[string]string) (string, error) {
	file := n.Cluster.file(name)
	var b bytes.Buffer
	values["Dir"] = n.Cluster.Dir
	values["Socket"] = criSocket
	if err := t.Execute(&b, values); err != nil {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return "", err
	}
	if err := os.WriteFile(file, b.Bytes(), 0o600); err != nil {
		return "", err
	}
	return file, n.Machine.Share(ctx, file)
}

func (n *Node) startContainerd(ctx context.Context) error {
	if _, err := n.write(ctx, "cni/10-pods.conflist", networkConfig, map[string]string{"Range": podRange}); err != nil {
		return err
	}
	start := n.startLocalContainerd
	if n.Machine == Guest {
		start = n.startGuestContainerd
	}
	containerd, err := start(ctx)
	if err != nil {
		return err
	}
	return containerd.WaitFor(ctx, func(ctx context.Context) error {
		_, err := output(n.ctr(ctx, "version"))
		return err
	})
}

func (n *Node) startLocalContainerd(ctx context.Context) (*Process, error) {
	config, err := n.write(ctx, "containerd.toml", containerdConfig, map[string]string{"Pause": PauseImage, "Runc": n.Assets.Runc, "CNI": n.Assets.CNI})
	if err != nil {
		return nil, err
	}
	return n.Cluster.startProgram("containerd", filepath.Join(n.Assets.Containerd, "containerd"), "--config="+config, "--log-level=info")
}

var kubeletConfig = template.Must(template.New("").Parse(`apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
failCgroupV1: false
cgroupDriver: {{.Driver}}
containerRuntimeEndpoint: unix://{{.Socket}}
address: {{.Address}}
clusterDNS: ['{{.DNS}}']
clusterDomain: cluster.local
healthzBindAddress: 127.0.0.1
authentication: {anonymous: {enabled: false}, webhook: {enabled: true}, x509: {clientCAFile: {{.CA}}}}
authorization: {mode: Webhook}
tlsCertFile: {{.Cert}}
tlsPrivateKeyFile: {{.Key}}
failSwapOn: false
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 50Mi, nodefs.available: 1%, imagefs.available: 1%}
podLogsDir: {{.PodLogs}}
volumePluginDir: {{.Dir}}/kubelet/volumeplugins
syncFrequency: 10s
nodeStatusUpdateFrequency: 4s
# By default, the eviction for a full volume can take two minutes.
volumeStatsAggPeriod: {{.VolumeStats}}
# Pods that crash on purpose need not wait for minutes.
crashLoopBackOff: {maxContainerRestartPeriod: {{.BackOff}}}
# Both are disabled by default before Kubernetes 1.35.
featureGates: {KubeletCrashLoopBackOffMax: true, ImageVolume: true}
`))

func (n *Node) startKubelet(ctx context.Context) error {
	c := n.Cluster
	const user = "system:node:" + NodeName
	client, err := c.ca.Client(user, "system:nodes")
	if err != nil {
		return err
	}
	auth, err := c.writeKubeconfig(user, &clientcmdapi.AuthInfo{ClientCertificate: client.Cert, ClientKey: client.Key})
	if err != nil {
		return err
	}
	serving, err := c.ca.Server("kubelet", NodeName)
	if err != nil {
		return err
	}
	if err := n.Machine.Share(ctx, auth, c.ca.File, client.Cert, client.Key, serving.Cert, serving.Key); err != nil {
		return err
	}
	values := map[string]string{
		"Address": NodeAddress, "Driver": "cgroupfs", "DNS": NodeAddress, "CA": c.ca.File, "Cert": serving.Cert, "Key": serving.Key, "PodLogs": podLogs,
		"BackOff": cmp.Or(c.MaxBackOff, 2*time.Second).String(), "VolumeStats": "10s",
	}
	if n.Machine == Guest {
		values["Address"] = guestAddress
		values["Driver"] = "systemd"
		values["VolumeStats"] = "1m"
	}
	config, err := n.write(ctx, "kubelet.yaml", kubeletConfig, values)
	if err != nil {
		return err
	}
	program := filepath.Join(n.Assets.Node, "kubelet")
	args := []string{"--config=" + config, "--kubeconfig=" + auth, "--hostname-override=" + NodeName, "--node-ip=" + values["Address"]}
	if n.Machine == Guest {
		n.kubelet, err = n.startGuestKubelet(ctx, program, args)
		return err
	}
	n.kubelet, err = n.Cluster.startProgram("kubelet", program, append(args, "--root-dir="+c.file("kubelet"), "--cert-dir="+c.file("kubelet-pki"), "--v=2")...)
	return err
}

// ready waits for the node and for the default service account. Without that account, pods are
// rejected.
func (n *Node) ready(ctx context.Context) error {
	client, err := n.Cluster.Client(n.Cluster.Admin)
	if err != nil {
		return err
	}
	return n.kubelet.WaitFor(ctx, func(ctx context.Context) error {
		node, err := client.CoreV1().Nodes().Get(ctx, NodeName, metav1.GetOptions{})
		if err != nil {
			return err
		}
		for _, condition := range node.Status.Conditions {
			if condition.Type == corev1.NodeReady && condition.Status == corev1.ConditionTrue {
				_, err := client.CoreV1().ServiceAccounts("default").Get(ctx, "default", metav1.GetOptions{})
				return err
			}
		}
		return errors.New("the node is not ready")
	})
}
