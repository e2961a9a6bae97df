// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package platforms

import (
	"context"
	"errors"
	"testing"
)

// TestDockerExplainsDeathsWithItsPreset imitates minikube with Docker and cri-dockerd.
func TestDockerExplainsDeathsWithItsPreset(t *testing.T) {
	c := start(t, platform{socket: dockerSocket})
	c.install(t, trial(t)+" --values="+chart+"/presets/docker.yaml")
	c.step(t, "six deaths are explained", c.checkDeaths)
	c.step(t, "helm test passes", c.checkHelmTest)
}

// TestDockerWithoutItsPresetRecordsExits expects no answer that needs a log.
func TestDockerWithoutItsPresetRecordsExits(t *testing.T) {
	c := start(t, platform{socket: dockerSocket})
	c.install(t, trial(t))
	c.createPods(t, "shop")
	c.awaitRecords(t, "shop", []death{
		{pod: "crash", title: "exit code 139"},
		{pod: "trace", title: "exit code 1"},
		{pod: "typo", title: "cannot start: command not found"},
		{pod: "setting", title: "exit code 1"},
		{pod: "probe", title: "liveness probe failed"},
		{pod: "leak", title: "out of memory"},
	})
	const preset = `preset.*docker\.yaml`
	await(t, "info or an Event to name the preset", func(ctx context.Context) error {
		info := c.prints("kubectl coredump info setting --namespace=shop", preset)(ctx)
		event := c.prints("kubectl get events --all-namespaces", preset)(ctx)
		if info == nil || event == nil {
			return nil
		}
		return errors.Join(info, event)
	})
}

// TestBottlerocketRecordsExitsInModeFile imitates only that the kernel settings cannot be changed.
func TestBottlerocketRecordsExitsInModeFile(t *testing.T) {
	c := start(t, platform{socket: containerdSocket})
	c.addVolume(t)
	c.install(t, "--values="+chart+"/presets/eks-bottlerocket.yaml"+
		" --set=quickStart.enabled=true,capture.exits=true,capture.exitLogs=true")
	c.step(t, "six deaths are explained", c.checkDeaths)
	c.step(t, "helm test passes", c.checkHelmTest)
}
