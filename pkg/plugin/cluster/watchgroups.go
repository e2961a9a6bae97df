// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"net/http"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/generated/clientset/versioned/scheme"
)

// WatchGroups returns the existing groups and then their changes, for a time. It requests no
// bookmarks: the server would then fail instead of skipping a namespace that is too large.
func (s *Session) WatchGroups(ctx context.Context, namespace string, d time.Duration) (watch.Interface, *Gaps, error) {
	o := metav1.ListOptions{
		Watch: true, TimeoutSeconds: new(int64(d.Seconds())),
		SendInitialEvents: new(true), ResourceVersionMatch: metav1.ResourceVersionMatchNotOlderThan,
	}
	_, gaps := s.WithGaps()
	w, err := s.Dumps.CoredumpV1alpha1().RESTClient().Get().NamespaceIfScoped(namespace, namespace != "").
		Resource("crashgroups").VersionedParams(&o, scheme.ParameterCodec).WarningHandlerWithContext(gaps).Watch(ctx)
	return w, gaps, err
}

// LimitResponses makes the requests of s.Core fail if a response has more bytes than limit.
func (s *Session) LimitResponses(limit int64) error {
	config := rest.CopyConfig(s.config)
	config.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return roundTrip(func(r *http.Request) (*http.Response, error) {
			resp, err := next.RoundTrip(r)
			if err == nil {
				resp.Body = http.MaxBytesReader(nil, resp.Body, limit)
			}
			return resp, err
		})
	})
	client, err := s.login.client(config)
	if err == nil {
		s.Core, err = kubernetes.NewForConfigAndClient(config, client)
	}
	return err
}
