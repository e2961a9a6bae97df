// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"example.io/coredump/pkg/storage"
)

// SavedLimits is the copy of Policy.Namespaces in the bucket, by which gc notices that they were
// lost. It is not a part of State, whose key depends on the cluster.
type SavedLimits struct {
	Bucket storage.Bucket
	// ClusterName separates clusters that share the bucket. It can be any text.
	ClusterName string
}

func (s SavedLimits) key() string {
	sum := sha256.Sum256([]byte(s.ClusterName))
	return fmt.Sprintf("%slimits-%x.json", StatePrefix, sum[:8])
}

// Load returns the limits by namespace. They are empty if none were saved.
func (s SavedLimits) Load(ctx context.Context) (limits map[string]Limits, err error) {
	data, err := storage.ReadObject(ctx, s.Bucket, s.key(), "", maxState)
	if err == nil {
		err = json.Unmarshal(data, &limits)
	}
	if err != nil && !errors.Is(err, storage.ErrNotFound) {
		return nil, fmt.Errorf("read the limits of earlier runs from %s: %w", s.key(), err)
	}
	return limits, nil
}

// Save replaces the limits if they have changed.
func (s SavedLimits) Save(ctx context.Context, limits map[string]Limits) error {
	if saved, err := s.Load(ctx); err == nil && maps.Equal(saved, limits) {
		return nil
	}
	data, err := json.Marshal(limits)
	if err == nil {
		_, err = s.Bucket.Put(ctx, s.key(), bytes.NewReader(data),
			storage.PutOptions{MaxSize: int64(len(data)), ContentType: "application/json"})
	}
	if err != nil {
		return fmt.Errorf("save the limits for later runs in %s: %w", s.key(), err)
	}
	return nil
}

// Distrust marks the removals of dumps and modules that a trusted plan for the same inventory does
// not contain. Postpone delays them, however few they are.
func (p *Plan) Distrust(trusted *Plan) {
	rules := map[*Dump]Rule{}
	for _, a := range trusted.Actions {
		rules[a.Dump] = a.Rule
	}
	for i := range p.Actions {
		a := &p.Actions[i]
		a.savedRule = rules[a.Dump]
		a.Distrusted = a.Dump != nil && a.savedRule == ""
	}
}
