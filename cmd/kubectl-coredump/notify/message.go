// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/rollout"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// ownLabels are the labels that tenants must not set. The reason and the version are no labels,
// because they can change, and Alertmanager would then send a second message.
var ownLabels = []string{
	"alertname", "cluster", "group", "namespace", "period", "severity", "workload"}

var notInLabel = regexp.MustCompile(`^[0-9]|\W`)

// labelName converts the key of a label of Kubernetes to a name for Alertmanager.
func labelName(key string) string { return notInLabel.ReplaceAllString(key, "_") }

var headings = map[reason]string{
	isNew: "New crash", uncertain: "Possibly new crash", returned: "Crash is back", worse: "Crash gets worse",
}

// markup replaces what chat services read as a mention, a link or the end of a code block. It uses
// similar characters, because the services have no escapes in common.
var markup = strings.NewReplacer("<", "‹", ">", "›", "@", "＠", "`", "'", "](", "] (", "://", ": //")

// plain returns a line with data of a tenant as text for any chat service.
func plain(line string) string { return markup.Replace(cli.Change(line)) }

// newAlert returns an alert for the namespace and the time of an event. It omits empty lines.
func (n *notifier) newAlert(name string, e event, summary string, lines ...string) alert {
	lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" })
	for i := range lines {
		lines[i] = plain(lines[i])
	}
	return alert{ // Alertmanager removes empty labels
		Labels:      map[string]string{"alertname": name, "severity": "warning", "cluster": n.clusterName, "namespace": e.Namespace},
		Annotations: map[string]string{"summary": plain(summary), "description": strings.Join(lines, "\n")},
		StartsAt:    e.start, EndsAt: e.end(),
	}
}

// alertOf returns the alert for an event. w can be nil.
func (n *notifier) alertOf(ctx context.Context, e event, w *rollout.Workload) alert {
	var rolledOut, undo, commit string
	if c := crashgroup.ChangeOf(e.CrashGroup); c != nil && w != nil && e.period == hourly {
		started := c.Time.Time
		if w.Current != nil && w.Current.Revision == c.Revision {
			started = duration.Later(started, w.Current.Started)
		}
		rolledOut = fmt.Sprintf("%s, since %s, rolled out %s ago.%s", n.extent(ctx, e, c), c.Version,
			duration.Words(n.App.Now().Sub(started)), cli.Enclose(" Changed: ", c.Summary, ""))
		undo = crashgroup.UndoCommand(e.CrashGroup)
		commit = c.CommitURL
	}
	_, name, _ := strings.Cut(e.Spec.Workload, "/")
	summary := fmt.Sprintf("%s in %s/%s: %s", headings[e.reason], e.Namespace, name, explain.ShortTitle(e.CrashGroup))
	a := n.newAlert("CoredumpCrash", e, summary, rolledOut, e.remark,
		fmt.Sprintf("kubectl coredump info group/%s -n %s", e.Name, e.Namespace), undo)
	a.Annotations["reason"] = string(e.reason)
	a.Annotations["commit"] = commit // it has no special characters
	a.Labels["workload"] = plain(e.Spec.Workload)
	a.Labels["group"] = plain(e.Name)
	for _, key := range n.labels {
		value := e.Labels[key]
		if w != nil {
			value = cmp.Or(value, w.Labels[key])
		}
		a.Labels[labelName(key)] = plain(value)
	}
	return a
}

// extent returns a text such as "2 of 3 new pods", or the number of crashes if that is unknown.
func (n *notifier) extent(ctx context.Context, e event, c *v1alpha1.VersionChange) string {
	crashes, _ := n.crashesOf(ctx, e.CrashGroup, c.Revision) // the message is useful without them
	pods := map[string]bool{}
	for i := range crashes {
		pods[crashes[i].Spec.PodName] = true
	}
	if len(pods) == 0 || len(pods) > int(c.Pods) {
		return words.Count(e.Status.Count, "crash")
	}
	return fmt.Sprintf("%d of %s", len(pods), words.Count(c.Pods, "new pod"))
}

// summaries returns an alert for each period with events above the limit. It lasts until the last
// of them ends.
func (n *notifier) summaries(events []event, now time.Time) map[string]alert {
	alerts := map[string]alert{}
	for _, e := range events {
		key := string(e.period)
		if e.end().After(duration.Later(now, alerts[key].EndsAt)) {
			alerts[key] = n.newAlert("CoredumpManyCrashes", e,
				fmt.Sprintf("Many crashes in %s: more than %d groups are new, worse or back in one %s",
					e.Namespace, maxEvents, e.period),
				"Further groups get no message of their own, such as "+e.Spec.Workload+": "+explain.ShortTitle(e.CrashGroup),
				"kubectl coredump list --group -n "+e.Namespace)
			alerts[key].Labels["period"] = key
		}
	}
	return alerts
}
