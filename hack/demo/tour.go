// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"

	"example.io/coredump/test/cluster"
)

// coresOfCart is the default of --max-per-stack-per-hour. After that many cores, no new one arrives
// while the tour shows the bucket.
const coresOfCart = 3

var statusStep = step{
	sentence: "An administrator checks the installation.",
	command:  "kubectl coredump status",
	shows:    " works.",
}

var crashSteps = []step{{
	sentence: "The plugin explains crashes. info shows where that fault happened, and what the program logged before it.",
	command:  "kubectl coredump info deployment/cart -n shop",
	shows:    "coupon SUMMER",
}, {
	sentence: "debug opens the core dump in gdb, without access to the node or the image.",
	command:  "kubectl coredump debug deployment/cart -n shop -- -batch -ex 'print *order' 2>&1 | tail -4",
	shows:    "id = 1042",
	needs:    "gdb",
}, {
	sentence: "Other services of the shop are down too. One command says why, and which one fails because of another.",
	command:  "kubectl coredump info -n shop",
	shows:    "These fail to reach it",
}, {
	sentence: "This program has exited without a core. It has logged an error, and info quotes that line.",
	command:  "kubectl coredump info deployment/payments -n shop",
	shows:    "log: FATAL open /etc/shop/bank.yaml",
}, {
	sentence: "The crashes are counted in groups, which outlive the pods.",
	command:  "kubectl coredump list --group -n shop",
}}

var rolloutSteps = []step{{
	sentence: "A new version of checkout is rolled out.",
	command:  "kubectl set image deployment/checkout -n shop app=" + shopImage + badVersion,
}, {
	sentence: "gate finds its new crash and exits with 8, so that a pipeline can roll it back.",
	command:  "kubectl coredump gate deployment/checkout -n shop --wait=5m",
	exitCode: 8,
}}

// tour deploys the shop, follows a core to its tenant, and then explains the crashes.
func tour(ctx context.Context, d *cluster.Deployment) error {
	ctx, cancel := context.WithTimeout(ctx, stageTime)
	defer cancel()
	fmt.Println("      Deploying a shop, and waiting for its crashes")
	if err := deployShop(ctx, d.Node); err != nil {
		return err
	}
	cart, err := awaitCrashes(ctx)
	if err != nil {
		return err
	}
	system := &cluster.System{Cluster: d.Node.Cluster, Store: d.Store, Bin: os.Getenv("COREDUMP_BIN")}
	asAdministrator, err := newShell(system, "administrator", system.Cluster.Dir, "system:masters")
	if err != nil {
		return err
	}
	err = developerShell.show(ctx, step{
		sentence: "A pod of the shop keeps crashing with a segmentation fault.",
		command:  "kubectl get pod " + cart + " -n shop",
	})
	if err != nil {
		return err
	}
	if err := showLifecycle(ctx, system, developerShell, cart, coresOfCart); err != nil {
		return err
	}
	if err := developerShell.show(ctx, slices.Concat(crashSteps, rolloutSteps)...); err != nil {
		return err
	}
	return asAdministrator.show(ctx, statusStep)
}

const tryIt = `
# Try it in another terminal:
export ` + userEnv + `
kubectl coredump info deployment/search -n shop
kubectl coredump logs deployment/payments -n shop

# See all crashes in your browser:
%s
`

var pageAddress = regexp.MustCompile(`http://\S+`)

// servePage runs kubectl coredump ui, prints what the user can do next, and blocks until ctx ends.
func servePage(ctx context.Context) error {
	cmd := userCommand(ctx, "kubectl coredump ui -n shop --no-browser 2>&1")
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cluster.InHostNetwork(cmd.Start); err != nil {
		return err
	}
	var address, last string
	for lines := bufio.NewScanner(out); lines.Scan(); {
		last = lines.Text()
		if address == "" && pageAddress.MatchString(last) {
			address = pageAddress.FindString(last)
			fmt.Printf(tryIt, address)
			sayNextStep()
		}
	}
	_ = cmd.Wait()
	return fmt.Errorf("kubectl coredump ui ended with %s: %s", cmd.ProcessState, last)
}
