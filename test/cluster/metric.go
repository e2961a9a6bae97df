// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// Metric returns a metric of the node handler. name contains the labels, if any. It returns 0 if
// the metric does not exist yet.
func (h *NodeHandler) Metric(ctx context.Context, name string) (value float64, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, h.URL+"/metrics", nil)
	if err != nil {
		return 0, err
	}
	req.Header.Set("Accept-Encoding", "identity") // gzip would count as CPU time of the dump
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	for lines.Scan() {
		if text, ok := strings.CutPrefix(lines.Text(), name+" "); ok {
			_, err := fmt.Sscan(text, &value)
			return value, err
		}
	}
	return 0, lines.Err()
}

// WaitUntilCapturing returns when the node handler receives the crashes. core_pattern does not show
// that, because it and corepipe's configuration can be those of an earlier node handler.
func (h *NodeHandler) WaitUntilCapturing(ctx context.Context) error {
	return h.WaitFor(ctx, func(ctx context.Context) error {
		capturing, err := h.Metric(ctx, "coredump_nodehandler_capturing")
		if err == nil && capturing != 1 {
			err = errors.New("it does not capture yet")
		}
		return err
	})
}
