// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"example.io/coredump/test/cluster"
)

// The tenants of both demos. The developer can download the dumps of the namespace, and the other
// tenant only the dumps of another namespace.
const (
	developer   = "alice"
	otherTenant = "mallory"
	namespace   = "shop"
	container   = "app"
)

// createTenants creates the tenants and their namespaces. The developer also gets the given roles.
func createTenants(ctx context.Context, c *cluster.Cluster, roles ...string) error {
	bind := func(user, role, namespace string) string {
		return fmt.Sprintf("create rolebinding %[2]s --user=%[1]s --clusterrole=%[2]s -n %[3]s", user, role, namespace)
	}
	commands := []string{
		"create namespace office", bind(otherTenant, "coredump-downloader", "office"),
		"create namespace " + namespace, bind(developer, "coredump-downloader", namespace),
	}
	for _, role := range roles {
		commands = append(commands, bind(developer, role, namespace))
	}
	for _, command := range commands {
		if _, err := c.Kubectl(ctx, c.Admin, strings.Fields(command)...); err != nil {
			return err
		}
	}
	return nil
}

// showLifecycle is the part that both demos share. It waits for n cores of a pod, and shows their
// keys in the bucket, a download by the developer, the refusal for the other tenant, and gc.
func showLifecycle(ctx context.Context, system *cluster.System, asDeveloper shell, pod string, n int) error {
	cores, err := awaitCores(ctx, system.Store, pod, n)
	if err != nil {
		return err
	}
	say("The node handler has uploaded the cores to the S3 bucket, below namespace/pod/container/:\n%s",
		strings.Join(cores, "\n"))

	download := fmt.Sprintf("kubectl get --raw /apis/coredump.example.io/v1alpha1/namespaces/%s/coredumpendpoints/%s/dump",
		namespace, pod)
	err = asDeveloper.show(ctx, step{
		sentence: "Alice has the role coredump-downloader in the namespace shop. She downloads them with kubectl alone.",
		command:  download + " \\\n    | tar -xzv --exclude='*.context'",
		shows:    container + "/core-",
	})
	if err != nil {
		return err
	}
	asOtherTenant, err := newShell(system, otherTenant, system.Cluster.Dir)
	if err != nil {
		return err
	}
	err = asOtherTenant.show(ctx, step{
		sentence: "Mallory has that role only in another namespace, so RBAC refuses her request.",
		command:  download,
		shows:    "(Forbidden)",
		exitCode: 1,
	})
	if err != nil {
		return err
	}
	return showGC(ctx, system, pod, cores[len(cores)-1])
}

// showGC runs gc, which must keep only the newest core of a pod.
func showGC(ctx context.Context, system *cluster.System, pod, newest string) error {
	const limit = "--max-per-container=1"
	say("gc prunes the bucket, and logs each removal. In a cluster, a CronJob runs it every hour.\n$ gc %s", limit)
	log, err := system.GC(ctx, limit)
	if err != nil {
		return fmt.Errorf("gc: %w\n%s", err, log)
	}
	for _, removal := range regexp.MustCompile(`key=.* rule=\S+`).FindAllString(log, -1) {
		fmt.Println("...", removal)
	}
	cores, err := storedCores(ctx, system.Store, pod)
	if err != nil {
		return err
	}
	if !slices.Equal(cores, []string{newest}) {
		return fmt.Errorf("gc has left the cores %q, want only %s", cores, newest)
	}
	say("The bucket now has only the newest core of this container:\n%s", cores[0])
	return nil
}

// awaitCores is like storedCores, but blocks until there are n cores.
func awaitCores(ctx context.Context, store *cluster.Store, pod string, n int) (cores []string, err error) {
	err = cluster.Poll(ctx, func(ctx context.Context) (err error) {
		cores, err = storedCores(ctx, store, pod)
		if err == nil && len(cores) < n {
			return fmt.Errorf("the bucket has %d cores of %s, want %d", len(cores), pod, n)
		}
		return err
	})
	return cores, err
}

// storedCores returns the keys of a pod's cores, the oldest first. It omits unfinished uploads.
func storedCores(ctx context.Context, store *cluster.Store, pod string) (cores []string, err error) {
	keys, err := store.Keys(ctx, namespace+"/"+pod+"/")
	for _, key := range keys {
		if dump, ok := strings.CutSuffix(key, ".core.zst"); ok && slices.Contains(keys, dump+".json") {
			cores = append(cores, key)
		}
	}
	return cores, err
}

// sayNextStep prints the end of both demos.
func sayNextStep() {
	say("To install it in your cluster, follow docs/install.md.\n" +
		"# If your pods write their cores to a hostPath, follow the recipe in docs/nodes.md#file-mode.")
	if os.Getenv("DEMO_EXIT") == "" {
		fmt.Println("\nThe demo runs until you press Ctrl-C.")
	}
}
