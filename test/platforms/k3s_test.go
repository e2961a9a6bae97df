// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package platforms

import (
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// TestK3sRunsTheDocumentedTrial uses no preset and no volume. The containerd on the usual socket
// answers, but has no pods.
func TestK3sRunsTheDocumentedTrial(t *testing.T) {
	c := start(t, platform{socket: k3sSocket, oldest: true})
	required.NoError(t, c.prints("kubectl get nodes", ` v1\.25\.`)(t.Context()))
	c.install(t, trial(t))
	c.step(t, "six deaths are explained", c.checkDeaths)
	c.step(t, "helm test passes", c.checkHelmTest)
	c.step(t, "a restart of the node is no crash", c.checkRestart)

	c.step(t, "a wrong socket is reported", func(t *testing.T) {
		// containerdSocket would not do, because that value also starts the search.
		const wrong = "/run/other/containerd/containerd.sock"
		c.startContainerd(t, "node-1", wrong)
		c.upgrade(t, "--set=capture.runtimeSocket="+wrong)
		await(t, "a Warning Event of the node that names the socket and the remedy",
			c.prints(warningsOf("node-1"), `(?m)^CoreDumpRuntimeMissing.*`+regexp.QuoteMeta(wrong), `capture\.runtimeSocket`))
		// Each pod is unready at its start, so the test also asks the node handler itself.
		pod := strings.TrimSpace(c.mustRun(t, "kubectl get pods --no-headers --output=custom-columns=:metadata.name"+nodeHandlers))
		out, err := c.run(t.Context(), "kubectl get --raw=/api/v1/namespaces/"+cluster.SystemNamespace+"/pods/"+pod+":8080/proxy/readyz")
		if err == nil || !strings.Contains(out, "ServiceUnavailable") {
			t.Errorf("/readyz of the node handler returns %q, want the status 503", out)
		}
		await(t, "the node handler not to be ready", c.prints("kubectl get pods --no-headers"+nodeHandlers, `\A\S+ +0/1 +Running +0 `))
	})

	c.step(t, "uninstall needs no privileged pod", func(t *testing.T) {
		c.mustRun(t, "kubectl label namespace "+cluster.SystemNamespace+" pod-security.kubernetes.io/enforce=baseline")
		c.mustRun(t, "helm uninstall coredump --timeout=1m"+system)
	})
}
