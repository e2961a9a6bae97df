// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"fmt"
	"slices"
	"time"
)

const (
	// Day is 24 hours.
	Day = 24 * time.Hour
	// Month is the time for which the clusters of Sized have run.
	Month = 30 * Day
	// BackOff is the time between the crashes of a loop: the longest back-off of the kubelet.
	BackOff = 5 * time.Minute
	// Big is the namespace of Sized with most loops. The next one has two.
	Big = "big"
)

// Cluster describes the crashes of a cluster.
type Cluster struct {
	// UID is that of the namespace kube-system.
	UID        string
	Namespaces []Namespace
}

// Namespace contains Deployments in which each pod crashes at regular intervals.
type Namespace struct {
	Name, UID string
	// Workloads is the number of Deployments, and Replicas that of the pods of each. A namespace
	// can have 4,096 pods.
	Workloads, Replicas int
	// Age limits the time since the first crash. Interval is the time between the crashes of a pod.
	Age, Interval time.Duration
	// Seed determines the errors, and when the pods wrote their last records, whatever their Age.
	Seed uint64
	// CronJobs makes each workload a CronJob, with a new pod for each crash. Replicas must be 1.
	CronJobs bool
	// Dumps adds DumpWorkload.
	Dumps bool
}

func (n *Namespace) pods() int { return n.Workloads * n.Replicas }

// Workload returns the name of a Deployment. The first one of a namespace has the index 0.
func Workload(index int) string { return fmt.Sprintf("web%03d", index) }

// Sized returns a cluster without UIDs. Of its loops, inBig are in Deployments with ten pods in the
// namespace Big, and the others in namespaces with two each. The remaining namespaces have a crash
// every six days. Each tenth namespace has dumps.
func Sized(namespaces, loops, inBig int) *Cluster {
	c := &Cluster{}
	for i := range namespaces {
		n := Namespace{Name: fmt.Sprint("team-", i), Workloads: 1, Replicas: 2, Age: Month, Interval: BackOff, Dumps: i%10 == 0}
		n.Seed = uint64(i)
		switch {
		case i == 0:
			n.Name = Big
			n.Replicas = 10
			n.Workloads = inBig / n.Replicas
		case i > (loops-inBig)/n.Replicas:
			n.Replicas = 1
			n.Interval = 6 * Day
		}
		c.Namespaces = append(c.Namespaces, n)
	}
	return c
}

// WithCronJobs returns a copy of c with n CronJobs that fail every five minutes.
func (c *Cluster) WithCronJobs(n int) *Cluster {
	batch := Namespace{Name: "batch", Workloads: n, Replicas: 1, Age: Month, Interval: BackOff, CronJobs: true}
	return &Cluster{UID: c.UID, Namespaces: append(slices.Clone(c.Namespaces), batch)}
}

// Dumps returns the number of dumps before the next run of gc, and that of their pods.
func (c *Cluster) Dumps() (dumps, pods int) {
	for _, n := range c.Namespaces {
		if n.Dumps {
			pods++
		}
	}
	return pods * len(dumpAges), pods
}
