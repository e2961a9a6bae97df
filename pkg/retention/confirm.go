// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"example.io/coredump/pkg/util/gcresult"
)

// ErrWrongCode means that a code does not confirm what the run would do.
var ErrWrongCode = errors.New("the code has expired, or its dry run had another store or a wrong clock, or other limits, holds or namespaces")

// Confirmation ties a run to what its dry run has shown. The code is a checksum of the store, the
// cluster, the operation, the date, and the limits or heirs. It is not a secret, and no run stores
// it. It is valid on the day of the dry run and on the next one, in UTC.
type Confirmation struct {
	// Store is the URL of the store.
	Store string
	Now   time.Time
	// Code is the code that the administrator has passed, if any.
	Code string
}

// subject is what a code confirms. It must not depend on dumps or records, which change all the
// time.
type subject struct {
	Operation, ClusterUID string
	Content               any
	// AgesUnknown is true if the run removes nothing by age, so a dry run has shown less.
	AgesUnknown bool
}

// check returns today's code for a subject. It returns ErrWrongCode if c has a code that is neither
// today's nor yesterday's. A run that does not know the ages also accepts the code of one that did.
func (c Confirmation) check(s subject) (code string, _ error) {
	today, yesterday := c.Now.UTC(), c.Now.UTC().AddDate(0, 0, -1)
	withAges := s
	withAges.AgesUnknown = false
	valid := []string{c.codeOf(today, s), c.codeOf(yesterday, s), c.codeOf(today, withAges), c.codeOf(yesterday, withAges)}
	if c.Code != "" && !slices.Contains(valid, c.Code) {
		return "", ErrWrongCode
	}
	return valid[0], nil
}

func (c Confirmation) codeOf(day time.Time, s subject) string {
	data, _ := json.Marshal([]any{c.Store, day.Format(time.DateOnly), s}) // it sorts maps, and these types cannot fail
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])[:gcresult.CodeLength]
}
