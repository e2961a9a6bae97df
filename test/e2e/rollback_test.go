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
)

// rollbackWorkload needs: kind, namespace, name, and further fields of the spec. Its container
// never becomes ready with the image 1.1.0.
const rollbackWorkload = `---
apiVersion: apps/v1
kind: %[1]s
metadata: {namespace: %[2]s, name: %[3]s}
spec:
  %[4]s
  selector: {matchLabels: {app: %[3]s}}
  template:
    metadata: {labels: {app: %[3]s}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: ` + serviceImage + `1.0.0
        imagePullPolicy: Never
        command: [/shop, x]
        readinessProbe: {exec: {command: [/shop, probe]}, periodSeconds: 2, timeoutSeconds: 30}
`

var printedUndo = regexp.MustCompile(`kubectl rollout undo .*`)

// The Deployment gets a tag that does not exist before it gets the bad version.
func TestPrintedRollbacksEndTheLoop(t *testing.T) {
	f := sideBySide(t)
	f.loadShop(t)
	ns := f.namespace(t, "rollback")
	f.apply(t, fmt.Sprintf(rollbackWorkload, "Deployment", ns, "web", "")+
		fmt.Sprintf(rollbackWorkload, "StatefulSet", ns, "db", "")+
		fmt.Sprintf(rollbackWorkload, "DaemonSet", ns, "agent", "updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}"))
	workloads := []string{"deployment/web", "statefulset/db", "daemonset/agent"}
	for _, w := range workloads {
		f.admin(t, "rollout", "status", "-n", ns, w, "--timeout=2m")
	}
	f.admin(t, "set", "image", "-n", ns, workloads[0], "app="+serviceImage+"1.1.O")
	f.admin(t, "wait", "-n", ns, workloads[0], "--for=jsonpath={.status.replicas}=2", "--timeout=2m")
	f.admin(t, append([]string{"set", "image", "-n", ns}, append(workloads, "app="+serviceImage+"1.1.0")...)...)
	for _, w := range workloads {
		var info string
		await(t, func(context.Context) error {
			name, _, _ := f.runPlugin(t, f.cluster.Admin, "list", "--group", w, "-n", ns, "-o", "jsonpath={.items[0].metadata.name}")
			if info, _, _ = f.runPlugin(t, f.cluster.Admin, "info", "group/"+name, "-n", ns); !printedUndo.MatchString(info) {
				return fmt.Errorf("info prints no rollback for %s:\n%s", w, info)
			}
			return nil
		})
		expectTexts(t, "info for "+w, info, "image 1.0.0 → 1.1.0", "--to-revision=1")
		mustRun(t, "env", "PATH="+f.path(), "KUBECONFIG="+f.cluster.Admin, "HOME="+t.TempDir(), "sh", "-ec", printedUndo.FindString(info))
	}
	await(t, func(context.Context) error {
		const state = `jsonpath={range .items[*]}{.spec.containers[0].image} {.status.containerStatuses[0].ready},{end}`
		if got := f.admin(t, "get", "pods", "-n", ns, "-o", state); got != strings.Repeat(serviceImage+"1.0.0 true,", len(workloads)) {
			return fmt.Errorf("after the rollbacks, the pods have %s, want one ready pod of 1.0.0 for each workload", got)
		}
		return nil
	})
}
