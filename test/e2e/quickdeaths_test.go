// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"example.io/coredump/test/required"
)

// deathsOfRound and stopsOfRound are the numbers of the ends in testdata/quick-deaths.yaml.
const deathsOfRound, stopsOfRound = 13, 6

// TestQuickDeathsAreCountedOnce compares the records with the deaths that the containers have
// counted themselves. COREDUMP_ROUNDS=24 repeats it for 312 deaths. Load hides races, so run that
// alone.
func TestQuickDeathsAreCountedOnce(t *testing.T) {
	f := sideBySide(t)
	f.load(t, shellImage)
	rounds, err := strconv.Atoi(cmp.Or(os.Getenv("COREDUMP_ROUNDS"), "1"))
	required.NoError(t, err)
	manifest, err := os.ReadFile("testdata/quick-deaths.yaml")
	required.NoError(t, err)
	ns := f.namespace(t, "quick")
	user := f.user(t, ns)
	counts := filepath.Join(dir, ns)
	required.NoError(t, os.MkdirAll(counts, 0o755))
	go f.deleteAfterFailure(t, ns)
	for round := range rounds {
		file := filepath.Join(t.TempDir(), "app.yaml")
		text := strings.NewReplacer("ROUND", strconv.Itoa(round), "COUNTS", counts).Replace(string(manifest))
		required.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		f.admin(t, "create", "-n", ns, "-f", file)
		await(t, func(context.Context) error {
			deaths, healthy := readCounts(t, counts)
			if got, want := total(deaths)+healthy, (round+1)*(deathsOfRound+stopsOfRound); got != want {
				return fmt.Errorf("the containers have counted %d ends, want %d: %v", got, want, deaths)
			}
			return nil
		})
		// The deletion must not overtake a death, because that would be a stop.
		f.admin(t, "wait", "-n", ns, "--for=condition=Ready", "--timeout=2m", "pods", "-l", "end=ready")
		f.admin(t, "wait", "-n", ns, "--for=jsonpath={.status.phase}=Failed", "--timeout=2m", "pods", "-l", "end=failed")
		await(t, func(context.Context) error {
			if left := f.admin(t, "get", "-n", ns, "-o=name", "pods", "-l", "end=deleted"); left != "" {
				return fmt.Errorf("%s still exists", left)
			}
			return nil
		})
		f.admin(t, "delete", "-n", ns, "-f", file, "--cascade=foreground", "--ignore-not-found")
	}
	want, _ := readCounts(t, counts)
	await(t, func(ctx context.Context) error {
		records, err := f.selectCrashes(ctx, user, ns, "")
		got := map[string]int{}
		for _, c := range records {
			got[c.Spec.PodName+" "+c.Status.Summary.Text] += int(c.Count())
		}
		if err != nil || maps.Equal(got, want) {
			return err
		}
		var wrong []string
		for death, n := range want {
			if got[death] != n {
				wrong = append(wrong, fmt.Sprintf("%s: %d, want %d", death, got[death], n))
			}
			delete(got, death)
		}
		return fmt.Errorf("of %d deaths, these have a wrong count: %q; and these records have no death: %v", total(want), wrong, got)
	})
	t.Logf("%d deaths have one count each, and %d healthy ends have none", total(want), rounds*stopsOfRound)
}

// readCounts returns the numbers of deaths by their pod and their text, and the number of healthy
// containers. Each container appends a line to the file with the name of its pod.
func readCounts(t *testing.T, directory string) (deaths map[string]int, healthy int) {
	files, err := os.ReadDir(directory)
	required.NoError(t, err)
	deaths = map[string]int{}
	for _, file := range files {
		content, err := os.ReadFile(filepath.Join(directory, file.Name()))
		required.NoError(t, err)
		for line := range strings.Lines(string(content)) {
			if line = strings.TrimSpace(line); line == "healthy" {
				healthy++
			} else {
				deaths[file.Name()+" "+line]++
			}
		}
	}
	return deaths, healthy
}

func total(counts map[string]int) (sum int) {
	for _, n := range counts {
		sum += n
	}
	return sum
}

// deleteAfterFailure deletes each pod with the label delete as soon as its status shows an end,
// until the test ends.
func (f *fixture) deleteAfterFailure(t *testing.T, ns string) {
	pods := f.client(t).CoreV1().Pods(ns)
	changes, err := pods.Watch(t.Context(), metav1.ListOptions{LabelSelector: "delete"})
	if err != nil {
		t.Errorf("watch the pods: %v", err)
		return
	}
	for change := range changes.ResultChan() {
		p, ok := change.Object.(*corev1.Pod)
		if !ok || change.Type == watch.Deleted || p.DeletionTimestamp != nil {
			continue
		}
		for _, s := range p.Status.ContainerStatuses {
			if cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated) != nil {
				_ = pods.Delete(t.Context(), p.Name, metav1.DeleteOptions{}) // the test waits for the deletion
			}
		}
	}
}
