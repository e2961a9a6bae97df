// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"example.io/coredump/pkg/plugin/cli"
)

// maxStatusSize limits the bytes that are read of a refusal.
const maxStatusSize = 64 << 10

// explainRetries returns a client that prints each message of the status 429 once. client-go
// repeats such a request ten times, for almost a minute, before it returns the error.
func explainRetries(client *http.Client, decoder runtime.Decoder, out io.Writer) *http.Client {
	var printed sync.Map
	explaining := *client
	explaining.Transport = roundTrip(func(r *http.Request) (*http.Response, error) {
		resp, err := client.Transport.RoundTrip(r)
		if err != nil || resp.StatusCode != http.StatusTooManyRequests {
			return resp, err
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(io.LimitReader(resp.Body, maxStatusSize)) // the code is useful without it
		resp.Body = io.NopCloser(bytes.NewReader(body))
		var status metav1.Status
		_, _, _ = decoder.Decode(body, nil, &status) // kube-apiserver itself sends plain text
		if _, again := printed.LoadOrStore(status.Message, true); !again {
			fmt.Fprintln(out, "warning: the server is busy"+cli.Enclose(": ", cli.Line(status.Message), ""))
		}
		return resp, nil
	})
	return &explaining
}
