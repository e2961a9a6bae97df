// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/client-go/transport"

	"example.io/coredump/pkg/plugin/cli"
)

const (
	// batchSize is the number of alerts in a request, as in Prometheus.
	batchSize   = 64
	postTimeout = 10 * time.Second
)

// alert is a postableAlert of the API v2 of Alertmanager. Its labels identify it.
type alert struct {
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
	StartsAt    time.Time         `json:"startsAt"`
	EndsAt      time.Time         `json:"endsAt"`

	// usage is the zero value for a summary.
	usage usage
}

// post sends alerts to an Alertmanager. It also sends an empty list, so that wrong settings are
// noticed before the first crash. A batch that fails does not stop the others.
func post(ctx context.Context, address, credentials string, alerts []alert) error {
	client, err := newClient(credentials)
	if err != nil {
		return fmt.Errorf("read --credentials: %w", err)
	}
	for i := 0; i == 0 || i < len(alerts); i += batchSize {
		err = cmp.Or(err, postBatch(ctx, client, address, alerts[i:min(i+batchSize, len(alerts))]))
	}
	return err
}

func postBatch(ctx context.Context, client *http.Client, address string, alerts []alert) error {
	body, err := json.Marshal(append([]alert{}, alerts...))
	if err != nil {
		return err
	}
	address = strings.TrimSuffix(address, "/") + "/api/v2/alerts"
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		text, _ := io.ReadAll(io.LimitReader(response.Body, 200)) // the status is useful without it
		return fmt.Errorf("status %d%s", response.StatusCode, cli.Enclose(": ", cli.Line(string(text)), ""))
	}
	return nil
}

// newClient returns a client with the credentials that a directory contains now. dir can be empty.
func newClient(dir string) (_ *http.Client, err error) {
	read := func(name string) []byte {
		if dir == "" {
			return nil
		}
		data, readErr := os.ReadFile(filepath.Join(dir, name))
		if !errors.Is(readErr, fs.ErrNotExist) {
			err = errors.Join(err, readErr)
		}
		return bytes.TrimRight(data, "\r\n")
	}
	config := &transport.Config{
		BearerToken: string(read("token")), Username: string(read("username")), Password: string(read("password")),
		TLS: transport.TLSConfig{CAData: read("ca.crt"), CertData: read("tls.crt"), KeyData: read("tls.key")},
	}
	secure, tlsErr := transport.TLSConfigFor(config)
	base := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: secure, DisableKeepAlives: true}
	authenticated, authErr := transport.HTTPWrappersForConfig(config, base)
	client := &http.Client{Transport: authenticated, Timeout: postTimeout}
	// A redirect would pass the credentials to another server.
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return client, errors.Join(err, tlsErr, authErr)
}
