// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"example.io/coredump/test/chat"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// startChat routes the alerts of the namespace like those of "shop" in the example, with a shorter
// wait.
func (f *fixture) startChat(t *testing.T, ns string) *chat.Chat {
	example := filepath.Join(f.repo, "artifacts/examples/alertmanager.yaml")
	return chat.Start(t, example, `"shop"`, `"`+ns+`"`, "group_wait: 30s", "group_wait: 1s")
}

// notifyOverlay runs two replicas in the network of the node, where Alertmanager listens. The path
// of the URL names the pod.
const notifyOverlay = `components: [../artifacts/components/notify]
patches:
- target: {kind: Deployment, name: coredump-notify}
  patch: |
    - {op: replace, path: /spec/replicas, value: 2}
    - {op: add, path: /spec/template/spec/hostNetwork, value: true}
    - {op: remove, path: /spec/template/spec/containers/0/ports}
    - {op: remove, path: /spec/template/spec/containers/0/livenessProbe}
    - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}}
    - {op: replace, path: /spec/template/spec/containers/0/args/1, value: "--alertmanager=%s/$(POD)"}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --label=team}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --listen=}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --interval=500ms}
`

const notifyPods = "--selector=app.kubernetes.io/name=coredump-notify"

// deployNotify applies the component notify for the duration of the test.
func (f *fixture) deployNotify(t *testing.T, c *chat.Chat) {
	overlay := filepath.Join(f.deployment.Dir, "notify")
	required.NoError(t, os.MkdirAll(overlay, 0o700))
	required.NoError(t, os.WriteFile(overlay+"/kustomization.yaml", fmt.Appendf(nil, notifyOverlay, c.Alertmanager), 0o600))
	f.admin(t, "apply", "-k", overlay)
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := f.cluster.Kubectl(context.Background(), f.cluster.Admin, "logs", "-n", cluster.SystemNamespace, notifyPods)
			t.Logf("%s", log)
		}
		_, _ = f.cluster.Kubectl(context.Background(), f.cluster.Admin, "delete", "-k", overlay)
	})
}
