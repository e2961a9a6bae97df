// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"text/template"
)

// guestAddress is the address of the guest in hack/vm/run.sh. This machine has NodeAddress there.
const guestAddress = "10.99.0.2"

// ConnectGuest adds the addresses of the cluster to the network of hack/vm/run.sh. It replaces
// Isolated for a node on Guest, and must precede Start.
func ConnectGuest() error {
	return ip("addr add "+serviceAddress+"/32 dev lo", "route add "+podRange+" via "+guestAddress)
}

// guestContainerdConfig has the format of containerd 1, which Debian has. AppArmor is on by
// default.
var guestContainerdConfig = template.Must(template.New("").Parse(`version = 2
[plugins.'io.containerd.grpc.v1.cri']
  sandbox_image = '{{.Pause}}'
  enable_selinux = true # no effect without SELinux
  cni.bin_dir = '/usr/lib/cni'
  cni.conf_dir = '{{.Dir}}/cni'
[plugins.'io.containerd.grpc.v1.cri'.containerd.runtimes.runc]
  runtime_type = 'io.containerd.runc.v2'
  options.SystemdCgroup = true
`))

// startGuestContainerd starts the service of Debian, and copies the journal of the guest to a log.
func (n *Node) startGuestContainerd(ctx context.Context) (*Process, error) {
	config, err := n.write(ctx, "containerd.toml", guestContainerdConfig, map[string]string{"Pause": PauseImage})
	if err != nil {
		return nil, err
	}
	const script = `cp "$1" /etc/containerd/config.toml
		if [ -e /sys/fs/selinux/enforce ]; then setenforce 1; fi
		systemctl set-environment $2 # several variables, which the kubelet inherits too
		systemctl start containerd`
	if _, err := Guest.Shell(ctx, script, config, strings.Join(tunedEnv(), " ")); err != nil {
		return nil, err
	}
	return n.Cluster.startProgram("journal", "guest", "journalctl", "--boot", "--follow", "--no-tail")
}

// startGuestKubelet copies the kubelet to the guest, and starts it as a service.
func (n *Node) startGuestKubelet(ctx context.Context, program string, args []string) (*Process, error) {
	const path = "/usr/local/bin/kubelet"
	if err := Guest.install(ctx, program, path); err != nil {
		return nil, err
	}
	// Statistics of containers would take much of the emulated processors.
	service := []string{"systemd-run", "--unit=kubelet", "--pipe", path, "--housekeeping-interval=60s"}
	return n.Cluster.startProgram("kubelet", "guest", append(service, args...)...)
}

// Reboot restarts Guest, and then its container runtime and its kubelet. It writes cached files to
// the disk, but no process gets time to end. The pods start again after it has returned.
func (n *Node) Reboot(ctx context.Context) error {
	if n.Machine != Guest {
		return errors.New("only the virtual machine can reboot")
	}
	const bootID = "cat /proc/sys/kernel/random/boot_id"
	before, err := Guest.Shell(ctx, bootID)
	if err != nil {
		return err
	}
	_, ended := Guest.Shell(ctx, "systemctl reboot --force --force") // fails when the guest resets the connection
	err = Poll(ctx, func(ctx context.Context) error {
		now, err := Guest.Shell(ctx, bootID)
		if now == before {
			return fmt.Errorf("the guest has not rebooted: %w", ended)
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := n.startContainerd(ctx); err != nil {
		return err
	}
	return n.startKubelet(ctx)
}
