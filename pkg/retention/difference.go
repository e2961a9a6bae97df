// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import "time"

// Difference describes the configured limits of a namespace, or of DefaultLimits, that do not
// apply.
type Difference struct {
	Namespace string
	Limits    []RaisedLimit
	// Until is the time from which they apply, if they wait.
	Until time.Time
	// ClusterUID and LastRun describe the other cluster, if the higher limits are that cluster's.
	ClusterUID string
	LastRun    time.Time
}

// RaisedLimit is a configured limit, and the higher value that applies in its place. The name and
// the values are as users write them, such as maxAge, 3d18h and 90d.
type RaisedLimit struct{ Setting, Configured, Higher string }

// differences returns the configured limits that wait. l must be a result of State.lower for them.
func (l lowered) differences(configured Policy) []Difference {
	all := differences(configured, l.apply(configured))
	for i, d := range all {
		all[i].Until = l[d.Namespace].until()
	}
	return all
}

// differences returns the configured limits that are higher in the cluster.
func (c runningCluster) differences(configured Policy) []Difference {
	all := differences(configured, configured.atLeast(c.policy))
	for i := range all {
		all[i].ClusterUID, all[i].LastRun = c.uid, c.lastRun
	}
	return all
}

// differences compares two policies. For a namespace, it omits what differs as in the default.
func differences(lower, higher Policy) (all []Difference) {
	for _, name := range limitNames(lower, higher) {
		var raised []RaisedLimit
		for _, l := range limitTable {
			values := func(name string) [2]int64 { return [2]int64{l.get(lower.bounds(name)), l.get(higher.bounds(name))} }
			v := values(name)
			if v[0] == v[1] || name != DefaultLimits && v == values(DefaultLimits) {
				continue
			}
			setting := l.field
			if name == DefaultLimits || setting == "" {
				setting = l.flag
			}
			raised = append(raised, RaisedLimit{Setting: setting, Configured: l.text(v[0]), Higher: l.text(v[1])})
		}
		if len(raised) > 0 {
			all = append(all, Difference{Namespace: name, Limits: raised})
		}
	}
	return all
}
