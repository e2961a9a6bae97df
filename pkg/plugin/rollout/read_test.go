// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"io"
	"maps"
	"net/http"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"example.io/coredump/test/required"
)

// slowLists answers each list after a second, except for one resource, which takes two.
type slowLists struct {
	slowest string
	start   time.Time

	mu   sync.Mutex
	sent map[string]time.Duration // by resource
}

func (l *slowLists) RoundTrip(r *http.Request) (*http.Response, error) {
	resource := path.Base(r.URL.Path)
	l.mu.Lock()
	l.sent[resource] = time.Since(l.start)
	l.mu.Unlock()
	<-time.After(time.Second)
	if resource == l.slowest {
		<-time.After(time.Second)
	}
	list := `{"items": []}`
	if resource == "replicasets" {
		list = `{"items": [{"metadata": {"labels": {"` + argoLabel + `": "v1"}}}]}`
	}
	header := http.Header{"Content-Type": {"application/json"}}
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: io.NopCloser(strings.NewReader(list))}, nil
}

func TestControllersAreReadTogetherAfterAllVersions(t *testing.T) {
	for _, slowest := range []string{"replicasets", "controllerrevisions"} {
		synctest.Test(t, func(t *testing.T) {
			lists := &slowLists{slowest: slowest, start: time.Now(), sent: map[string]time.Duration{}}
			client, err := kubernetes.NewForConfig(&rest.Config{Host: "127.0.0.1", QPS: -1, Transport: lists})
			required.NoError(t, err)
			_, err = Read(t.Context(), client, "shop")
			const secondRound = 2 * time.Second
			want := map[string]time.Duration{
				"replicasets": 0, "controllerrevisions": 0,
				"deployments": secondRound, "statefulsets": secondRound, "daemonsets": secondRound, "rollouts": secondRound,
			}
			if err != nil || !maps.Equal(lists.sent, want) {
				t.Errorf("with slow %s, Read = %v and sends %v; want %v", slowest, err, lists.sent, want)
			}
		})
	}
}
