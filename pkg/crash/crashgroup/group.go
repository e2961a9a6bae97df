// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/util/duration"
)

// Group is a group with what is needed to add more crashes. It is stored as JSON.
type Group struct {
	v1alpha1.CrashGroup
	// Crashes contains the IDs of the crashes, sorted. They prevent that a crash is counted twice.
	// The IDs of crashes that are no longer stored can be missing.
	Crashes IDs `json:"crashes"`
	// Hours contains the hours of each day in status.days with a crash: bit 0 is the first hour in
	// UTC.
	Hours map[string]uint32 `json:"hours,omitempty"`
	// Example identifies the crash that text and frames describe. The greatest one is the best.
	Example string `json:"example,omitempty"`
	// Earlier contains the sorted names of the groups to which earlier rules assign the crashes.
	// These groups do not have to exist; see Publish.
	Earlier []string `json:"earlier,omitempty"`
	// Runs is true if the workload consists of runs with generated names; see earlierRuns.
	Runs bool `json:"runs,omitempty"`
}

// maxWorkload limits the length of the name of a workload in the names of its groups.
const maxWorkload = 200

// Name returns the name of the group of a crash: the name of the workload and a hash.
func Name(c *v1alpha1.PodCrash) string { return name(c.Workload(), crash.GroupSignature(c)) }

// notInName matches what a name of an object must not contain.
var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// inName returns a text as it appears in the name of a group.
func inName(text string) string { return notInName.ReplaceAllString(strings.ToLower(text), "-") }

func name(workload, signature string) string {
	sum := sha256.Sum256([]byte(workload + "\x00" + signature))
	_, short, _ := strings.Cut(workload, "/")
	short = inName(short)
	return strings.TrimLeft(strings.TrimRight(short[:min(len(short), maxWorkload)], "-")+"-", "-") + hex.EncodeToString(sum[:5])
}

// newGroup returns the group of a single PodCrash.
func newGroup(id string, c *v1alpha1.PodCrash) *Group {
	g := &Group{Crashes: []string{id}, Hours: map[string]uint32{}}
	workload := c.Workload()
	key := crash.Group(c)
	g.Namespace = c.Namespace
	g.Runs = c.Spec.WorkloadName != ""
	g.Name = name(workload, key.Signature)
	g.Labels = commonLabels(c.Labels)
	g.Spec = v1alpha1.CrashGroupSpec{
		Workload: workload, Program: path.Base(c.Spec.Process.Executable), SignalName: c.Spec.Process.SignalName, Signature: key.Signature,
	}
	s := &g.Status
	s.NewestCrash = c.Name
	s.Rule = key.Rule
	s.ExitsRecordedSince = recordedSince(c)
	for _, signature := range key.EarlierSignatures {
		g.Earlier = append(g.Earlier, name(workload, signature))
	}
	var first, last time.Time
	for _, m := range Moments(c) {
		if s.Count == 0 {
			first = m.At
			last = m.At
		}
		first = duration.Earlier(first, m.At)
		last = duration.Later(last, m.At)
		s.Count += m.Count
		date := m.At.Format(time.DateOnly)
		s.Days = append(s.Days, v1alpha1.CrashDay{Date: date, Count: m.Count})
		g.Hours[date] |= 1 << m.At.Hour()
	}
	s.FirstTime = metav1.NewTime(first)
	s.LastTime = metav1.NewTime(last)
	s.RepeatsDueTime = repeatsDue(c)
	g.setExample(c)
	s.Versions = []v1alpha1.CrashVersion{{
		Image: c.Spec.Image, ImageID: c.Spec.ImageID, Version: c.Labels[versionLabel], Revision: Revision(c.Labels),
		StartTime: startTime(c, first), Count: s.Count, FirstTime: s.FirstTime, LastTime: s.LastTime,
	}}
	s.Nodes = []v1alpha1.CrashNode{{Name: c.Spec.NodeName, Count: s.Count, FirstTime: s.FirstTime, LastTime: s.LastTime}}
	return g
}

// startTime returns the start of the pod, or nil if it is unknown or cannot be right.
func startTime(c *v1alpha1.PodCrash, crashed time.Time) *metav1.Time {
	start := c.Spec.PodStartTime
	if start == nil || start.After(crashed) || start.Time.Before(firstCrash) {
		return nil
	}
	return &metav1.Time{Time: start.UTC().Truncate(time.Second)}
}

const versionLabel = "app.kubernetes.io/version"

// Revision returns the label that identifies the template of a pod.
func Revision(labels map[string]string) string {
	return cmp.Or(labels["pod-template-hash"], labels["rollouts-pod-template-hash"], labels["controller-revision-hash"])
}

// podLabels are the labels that differ between the pods or the versions of a workload.
var podLabels = []string{
	versionLabel, "pod-template-hash", "rollouts-pod-template-hash", "controller-revision-hash", "pod-template-generation",
	"statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index", "controller-uid", "job-name",
	"batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name", "batch.kubernetes.io/job-completion-index",
}

func commonLabels(labels map[string]string) map[string]string {
	common := map[string]string{}
	for key, value := range labels {
		if !slices.Contains(podLabels, key) {
			common[key] = value
		}
	}
	return common
}

// idOf returns the ID at the end of the name of a crash or dump.
func idOf(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

// VersionKey returns a text that is equal for the crashes that a group counts for one version.
func VersionKey(c *v1alpha1.PodCrash) string {
	return strings.Join([]string{c.Spec.Image, c.Spec.ImageID, c.Labels[versionLabel], Revision(c.Labels)}, "\x00")
}

// Assign sets status.workload and status.group of a *PodCrash or *CoreDump, which must have its
// stacks. It ignores other objects.
func Assign(obj any) {
	switch o := obj.(type) {
	case *v1alpha1.PodCrash:
		o.Status.Workload = o.Workload()
		o.Status.Group = ""
		if o.Spec.Process.HasGroup() {
			o.Status.Group = Name(o)
		}
	case *v1alpha1.CoreDump:
		c := o.PodCrash()
		Assign(c)
		o.Status.Workload = c.Status.Workload
		o.Status.Group = c.Status.Group
	}
}

// NewestFirst compares groups by the time of their last crash.
func NewestFirst(a, b *v1alpha1.CrashGroup) int {
	return b.Status.LastTime.Compare(a.Status.LastTime.Time)
}
