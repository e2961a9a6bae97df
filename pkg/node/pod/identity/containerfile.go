// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"encoding/json"
	"fmt"

	"example.io/coredump/pkg/node/spool"
)

// maxIdentityFile is the maximum size of identity.json in bytes. It fits the result of
// limitEntries even if JSON needs six bytes for each one.
const maxIdentityFile = 1 << 20

// Save writes identity.json to the entry of a dump.
func (c Container) Save(e *spool.Entry) error {
	data, err := c.encode()
	if err != nil {
		return err
	}
	return e.WriteFile(spool.IdentityFile, data)
}

// SavePartial is like Save for a result with ErrUnavailable, which later lookups still complete. If
// the runtime removes the pod before, only this file shows which settings apply to the dump.
func (c Container) SavePartial(e *spool.Entry) error {
	if !c.Verified {
		return nil
	}
	c.NamespaceUID = ""
	c.Unconfirmed = true
	return c.Save(e)
}

// encode returns the content of identity.json.
func (c Container) encode() ([]byte, error) {
	data, err := json.Marshal(c)
	if err == nil {
		err = checkSize(data)
	}
	if err != nil {
		return nil, fmt.Errorf("encode identity of %s/%s: %w", c.Namespace, c.Pod, err)
	}
	return data, nil
}

// DecodeContainer parses the content of identity.json. It rejects invalid names.
func DecodeContainer(data []byte) (Container, error) {
	var c Container
	err := checkSize(data)
	if err == nil {
		err = json.Unmarshal(data, &c) // ignores unknown fields, which a newer version may have written before a rollback
	}
	if err == nil {
		err = c.check()
	}
	if err != nil {
		return Container{}, fmt.Errorf("decode identity: %w", err)
	}
	return c, nil
}

func checkSize(identity []byte) error {
	if len(identity) > maxIdentityFile {
		return fmt.Errorf("the JSON has %d bytes: at most %d are allowed", len(identity), maxIdentityFile)
	}
	return nil
}
