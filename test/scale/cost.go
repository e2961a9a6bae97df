// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"context"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/health"
)

// The prices of Amazon S3 in dollars: for a list or a write, for a read, and for a byte in a month.
const (
	ListPrice, ReadPrice = 0.005 / 1000, 0.0004 / 1000
	bytePrice            = 0.023 / (1 << 30)
)

// Requests counts the requests to a Server.
type Requests struct {
	// Writes includes the requests that delete objects, although S3 does not charge for them.
	Lists, Reads, Writes int
	// Keys is the number of keys that the lists have returned.
	Keys int
	// Neighbors is the number of Reads for computed records, except for those of Workload(0).
	Neighbors int
}

func (r *Requests) add(other Requests) {
	r.Lists += other.Lists
	r.Reads += other.Reads
	r.Writes += other.Writes
	r.Keys += other.Keys
	r.Neighbors += other.Neighbors
}

// MonthOfGC returns the price in dollars of a Month in which each run of gc sends the requests.
func (r Requests) MonthOfGC() float64 {
	return (float64(r.Lists+r.Writes)*ListPrice + float64(r.Reads)*ReadPrice) * float64(Month/gcInterval)
}

// MonthOfChecks returns the price in dollars of a Month in which idle nodes check the store. A node
// that stores a record omits a check.
func MonthOfChecks(nodes int) float64 {
	return float64(nodes) * float64(Month/health.StoreInterval) * ListPrice
}

// MonthOfNodes returns the price in dollars of the records and logs of the last Month, of a write
// to a journal for each record, and of keeping the current objects for a month. The cores have only
// four bytes.
func (b *Bucket) MonthOfNodes(ctx context.Context) (dollars float64) {
	for _, l := range b.all {
		for pod := range l.pods() {
			for _, w := range l.written(pod, b.end)[len(l.written(pod, b.end.Add(-Month))):] {
				dollars += 2 * ListPrice
				if w.log == v1alpha1.LogStored {
					dollars += ListPrice
				}
			}
		}
	}
	for obj := range b.List(ctx, "", "") {
		dollars += float64(obj.Size) * bytePrice
	}
	return dollars
}
