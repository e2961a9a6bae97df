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
	"example.io/coredump/pkg/plugin/crashlog"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/rollout"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// ownLabels are the labels that tenants must not set. The reason and the version are no labels,
// because they can change, and Alertmanager would then send a second message.
var ownLabels = []string{
	"alertname", "cluster", "group", "namespace", "period", "severity", "workload", incidentLabel, plainLabel}

const (
	// incidentLabel is equal for the alerts of a namespace that belong into one message.
	incidentLabel = "incident"
	// plainLabel marks the alerts for event.plain.
	plainLabel = "plain_exit"
)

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
// The last line leads to the other workloads, because their alerts can come later.
func (n *notifier) newAlert(name string, e event, summary string, lines ...string) alert {
	lines = append(lines, "kubectl coredump info -n "+e.Namespace)
	a := alert{ // Alertmanager removes empty labels
		Labels: map[string]string{"alertname": name, "severity": "warning", "cluster": n.clusterName, "namespace": e.Namespace},
		Annotations: map[string]string{
			"summary": plain(summary), "description": plainLines(lines...), "heading": "Crashes in " + e.Namespace,
		},
		EndsAt: e.end(),
	}
	if e.plain {
		a.Labels[plainLabel] = "true"
	}
	return a
}

func plainLines(lines ...string) string {
	lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" })
	for i := range lines {
		lines[i] = plain(lines[i])
	}
	return strings.Join(lines, "\n")
}

// alertOf returns the alert for an event. w can be nil.
func (n *notifier) alertOf(ctx context.Context, e event, w *rollout.Workload) alert {
	heading := headings[e.reason]
	if e.onlyLoop {
		heading = "Crash loop"
	}
	_, name, _ := strings.Cut(e.Spec.Workload, "/")
	summary := fmt.Sprintf("%s in %s/%s: %s", heading, e.Namespace, name, explain.ShortTitle(e.CrashGroup))
	change := changeOf(e)
	advice := crashgroup.AdviceOf(e.CrashGroup)
	undo := crashgroup.UndoCommand(e.CrashGroup, "")
	a := n.newAlert("CoredumpCrash", e, summary, n.rolledOut(e, change, w), e.remark, advice, e.recent,
		fmt.Sprintf("kubectl coredump info group/%s -n %s", e.Name, e.Namespace), undo)
	a.usage = e.usage()
	a.Annotations["reason"] = string(e.reason)
	a.Labels["workload"] = plain(e.Spec.Workload)
	a.Labels["group"] = plain(e.Name)
	a.Labels[incidentLabel] = e.incident()
	if change != nil {
		a.Annotations["commit"] = change.CommitURL // it has no special characters
	}
	if e.verdict == rollout.Blamed {
		a.Labels[incidentLabel] += plain("/" + name + "/" + e.version)
		a.Annotations["rollout"] = plainLines(explain.DescribeChange(change), advice, undo)
	}
	if n.logLines {
		a.Annotations["log"] = logLine(n.StoredLine(ctx, e.CrashGroup))
	}
	for _, key := range n.labels {
		value := e.Labels[key]
		if w != nil {
			value = cmp.Or(value, w.Labels[key])
		}
		a.Labels[labelName(key)] = plain(value)
	}
	return a
}

// changeOf returns the change that a message shows, or nil.
func changeOf(e event) *v1alpha1.VersionChange {
	if e.period == daily {
		return nil
	}
	return crashgroup.ChangeOf(e.CrashGroup)
}

// rolledOut returns the line about a change, or "" if it is nil.
func (n *notifier) rolledOut(e event, c *v1alpha1.VersionChange, w *rollout.Workload) string {
	if c == nil || w == nil {
		return ""
	}
	started := c.Time.Time
	if w.Current != nil && w.Current.Revision == c.Revision {
		started = duration.Later(started, w.Current.Started)
	}
	extent := words.Count(e.Status.Count, "crash")
	if 0 < e.failedPods && e.failedPods <= int(c.Pods) {
		extent = fmt.Sprintf("%d of %s", e.failedPods, words.Count(c.Pods, "new pod"))
	} else if e.onlyLoop { // the group counts older crashes too
		extent = words.Count(e.failedPods, "pod")
	}
	return fmt.Sprintf("%s, since %s, rolled out %s ago.%s", extent, c.Version,
		duration.Words(n.Now().Sub(started)), cli.Enclose(" Changed: ", c.Summary, ""))
}

// urlPassword matches the password in a URL. A line of a log can contain other secrets.
var urlPassword = regexp.MustCompile(`(://[^\s:/]*:)\S*@`)

// logLine returns a line of a log for a chat, with at most maxLogLine characters.
func logLine(line string) string {
	const maxLogLine = 200
	text := []rune(markup.Replace(crashlog.Printable(urlPassword.ReplaceAllString(line, "${1}***@"))))
	if len(text) > maxLogLine {
		text = slices.Concat(text[:maxLogLine/2], []rune{'…'}, text[len(text)-maxLogLine/2+1:])
	}
	return string(text)
}

// summaries returns an alert for each period with events above the limit, and for each incident
// with such loops. It lasts until the last of these events ends.
func (n *notifier) summaries(events []event, now time.Time) map[string]alert {
	alerts := map[string]alert{}
	for _, e := range events {
		var incident string
		if !e.loopBegan.IsZero() {
			incident = e.incident()
		}
		key := fmt.Sprint(e.period, " ", incident, " ", e.plain)
		if e.end().After(duration.Later(now, alerts[key].EndsAt)) {
			alerts[key] = n.newAlert("CoredumpManyCrashes", e,
				fmt.Sprintf("Many crashes in %s: more than %d groups are new, worse or back in one %s",
					e.Namespace, maxEvents, e.period),
				"Further groups get no message of their own, such as "+e.Spec.Workload+": "+explain.ShortTitle(e.CrashGroup))
			alerts[key].Labels["period"] = string(e.period)
			alerts[key].Labels[incidentLabel] = incident
		}
	}
	return alerts
}
