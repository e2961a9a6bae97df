// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// mirror reads a resource of all namespaces as Argo CD does, until ctx ends: it lists pages of 500
// objects, watches from there, and begins again if that version has expired. It calls served after
// the first change, or after the list for a resource that does not change in the model.
func (m *model) mirror(ctx context.Context, resource string, served func()) error {
	client, err := m.Client(m.Admin)
	if err != nil {
		return err
	}
	get := func() *rest.Request {
		return client.RESTClient().Get().AbsPath("apis", v1alpha1.SchemeGroupVersion.String(), resource)
	}
	for {
		start := time.Now()
		least := m.objects(resource)
		n, version, err := listPages(ctx, get)
		progress("%7.2fs list of %s: %d of %d objects", time.Since(start).Seconds(), resource, n, least)
		if err != nil {
			return err
		}
		if most := m.objects(resource); n < least || n > most {
			return fmt.Errorf("the list has %d objects, want %d to %d", n, least, most)
		}
		if resource == "coredumps" || resource == "coredumpendpoints" {
			served()
		}
		err = follow(ctx, get().Param("watch", "true").Param("resourceVersion", version), served)
		if !apierrors.IsResourceExpired(err) && !errors.Is(err, io.EOF) {
			return err
		}
		progress("the watch of %s has ended: %v", resource, err)
	}
}

// objects returns the number of objects of a resource before gc has run.
func (m *model) objects(resource string) int {
	dumps, pods := m.size.Dumps()
	switch resource {
	case "coredumps":
		return dumps
	case "coredumpendpoints":
		return pods
	case "crashgroups":
		return len(m.bucket.Counts("", m.bucket.Now()))
	}
	return dumps + m.bucket.Records("")
}

// listPages returns the number of objects in all pages, and their resource version.
func listPages(ctx context.Context, get func() *rest.Request) (n int, version string, err error) {
	next := ""
	for {
		var page struct {
			Metadata metav1.ListMeta
			Items    []struct{}
		}
		response := get().Param("limit", "500").Param("continue", next).Do(ctx)
		data, err := response.Raw()
		if err != nil {
			return n, "", response.Error() // has the message of the server
		}
		if err := json.Unmarshal(data, &page); err != nil {
			return n, "", err
		}
		n += len(page.Items)
		if next = page.Metadata.Continue; next == "" {
			return n, page.Metadata.ResourceVersion, nil
		}
	}
}

// follow calls changed for each event of a watch, and returns why it has ended.
func follow(ctx context.Context, watch *rest.Request, changed func()) error {
	stream, err := watch.Stream(ctx)
	if err != nil {
		return err
	}
	defer stream.Close()
	for events := json.NewDecoder(stream); ; changed() {
		var event metav1.WatchEvent
		if err := events.Decode(&event); err != nil {
			return err
		}
		switch event.Type {
		case "DELETED":
			return fmt.Errorf("the watch reports a deletion, but nothing was deleted: %.200s", event.Object.Raw)
		case "ERROR":
			status := &apierrors.StatusError{}
			return errors.Join(json.Unmarshal(event.Object.Raw, &status.ErrStatus), status)
		}
	}
}
