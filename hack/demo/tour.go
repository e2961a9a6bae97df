// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"

	"example.io/coredump/test/cluster"
)

// step is a command of the tour.
type step struct {
	sentence, command string
	// shows is a text that the output must contain. Until it does, the command is repeated, because
	// the parts of a crash arrive one after the other.
	shows string
	// needs is a program without which the step is skipped.
	needs    string
	exitCode int
}

// dumpName stands for the name of a dump of cart in a command.
const dumpName = "DUMP"

var steps = []step{{
	sentence: "Several services of a shop are down. One command says why, and which one fails because of another.",
	command:  "kubectl coredump info -n shop",
	shows:    "These fail to reach it",
}, {
	sentence: "With a name, info explains one crash. This program has logged an error, and info quotes that line.",
	command:  "kubectl coredump info deployment/payments -n shop",
	shows:    "log: FATAL open /etc/shop/bank.yaml",
}, {
	sentence: "The crashes are counted in groups, which outlive the pods.",
	command:  "kubectl coredump list --group -n shop",
}, {
	sentence: "info shows where the segmentation fault happened, and what the program logged before it.",
	command:  "kubectl coredump info deployment/cart -n shop",
	shows:    "coupon SUMMER",
}, {
	sentence: "The node has uploaded the core to S3. kubectl alone downloads it, if RBAC allows that.",
	command: "kubectl get --raw /apis/coredump.example.io/v1alpha1/namespaces/shop/coredumps/" + dumpName + "/dump \\\n" +
		"    | tar -tz | grep -v context/",
	shows: "app/core-shop-",
}, {
	sentence: "debug opens the core dump in gdb, without access to the node or the image.",
	command:  "kubectl coredump debug deployment/cart -n shop -- -batch -ex 'print *order' 2>&1 | tail -4",
	shows:    "id = 1042",
	needs:    "gdb",
}, {
	sentence: "A new version of checkout is rolled out.",
	command:  "kubectl set image deployment/checkout -n shop app=" + shopImage + badVersion,
}, {
	sentence: "gate finds its new crash and exits with 8, so that a pipeline can roll it back.",
	command:  "kubectl coredump gate deployment/checkout -n shop --wait=5m",
	exitCode: 8,
}}

// tour deploys the shop, and explains its crashes.
func tour(ctx context.Context, node *cluster.Node) error {
	ctx, cancel := context.WithTimeout(ctx, stageTime)
	defer cancel()
	fmt.Println("      Deploying a shop, and waiting for its crashes")
	if err := deployShop(ctx, node); err != nil {
		return err
	}
	dump, err := awaitCrashes(ctx)
	if err != nil {
		return err
	}
	for _, s := range steps {
		s.command = strings.ReplaceAll(s.command, dumpName, dump)
		if err := s.run(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s step) run(ctx context.Context) error {
	fmt.Printf("\n# %s\n$ %s\n", s.sentence, s.command)
	if _, err := exec.LookPath(s.needs); s.needs != "" && err != nil {
		fmt.Printf("Skipped, because %s is not installed.\n", s.needs)
		return nil
	}
	if s.shows == "" {
		return runAsUser(ctx, s.command, os.Stdout, s.exitCode) // tables then fit the terminal
	}
	attempts, cancel := context.WithTimeout(ctx, stageTime/4)
	defer cancel()
	out, err := awaitOutput(attempts, s.command, s.shows)
	if err != nil && s.needs != "" && ctx.Err() == nil {
		fmt.Printf("Skipped, because it failed with the %s of this machine: %v\n", s.needs, err)
		return nil
	}
	fmt.Print(out)
	return err
}

const nextSteps = `
# Try it in another terminal:
export ` + userEnv + `
kubectl coredump info deployment/search -n shop
kubectl coredump logs deployment/payments -n shop

# See all crashes in your browser:
%s

The demo runs until you press Ctrl-C.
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
			fmt.Printf(nextSteps, address)
		}
	}
	_ = cmd.Wait()
	return fmt.Errorf("kubectl coredump ui ended with %s: %s", cmd.ProcessState, last)
}
