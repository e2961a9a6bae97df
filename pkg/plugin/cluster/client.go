// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package cluster connects the commands of the plugin to the API. Run passes them a Session with
// the clients of the user. The session explains missing permissions. Resolve turns the name and
// the flags of any command into a Target. These find its objects, also on servers of earlier
// releases:
//
//   - FindRecord: one crash, with or without a core (info, report, ui)
//   - FindDownloads: dumps that the user can download (download, debug, compare)
//   - FindGroups, NamedGroup: crash groups (list, ui, info)
//   - Pods: pods (snapshot)
//   - Runs: the runs of containers, also without the coredump API (info, logs)
//
// ReadLog finds the log of a crash. CrashContext downloads the files that are stored with a core.
package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/runtime/serializer/cbor"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/generated/clientset/versioned"
	"example.io/coredump/pkg/generated/clientset/versioned/scheme"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/fetch"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/pkg/util/version"
)

// Session contains the API clients of a command.
type Session struct {
	App           *cli.App
	config        *rest.Config
	login         *login
	clock         *serverClock
	gaps          *Gaps    // nil if lists must be complete
	reading       *reading // nil unless the session is from ForAnswer
	withoutStacks bool
	shortened     bool
	command       string // such as debug
	Namespace     string
	Dumps         versioned.Interface
	Core          kubernetes.Interface
	// JoinGroups lets the groups of FindGroups inherit from each other before their claims. It can
	// be nil.
	JoinGroups func(context.Context, []v1alpha1.CrashGroup)
}

// Run returns the function that executes a command: it calls run with the session and the arguments
// of the command line.
func Run(a *cli.App, run func(ctx context.Context, s *Session, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		s, err := Connect(a)
		if err != nil {
			return err
		}
		s.command = cmd.Name()
		return run(cmd.Context(), s, args)
	}
}

// Connect returns a session for the cluster of the command line. It sends no request.
func Connect(a *cli.App) (*Session, error) {
	loader := a.Config.ToRawKubeConfigLoader()
	namespace, _, err := loader.Namespace()
	if err != nil {
		return nil, err
	}
	config, err := loader.ClientConfig()
	if err != nil {
		return nil, err
	}
	config.UserAgent = "kubectl-coredump/" + version.Get()
	config.QPS = -1 // the server limits requests
	s := &Session{App: a, config: config, login: &login{}, clock: &serverClock{local: a.Now}, Namespace: namespace}
	config.WarningHandlerWithContext = &warningPrinter{out: a.ErrOut}
	config.Wrap(s.clock.wrap)
	client, err := s.login.client(config)
	if err != nil {
		return nil, err
	}
	if s.Dumps, err = newDumpsClient(config, client, a.ErrOut); err != nil {
		return nil, err
	}
	config = rest.CopyConfig(config)
	config.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON
	s.Core, err = kubernetes.NewForConfigAndClient(config, client)
	return s, err
}

// newDumpsClient returns a client that supports responses in CBOR. That of the generated package
// only does so if the user enables it with an environment variable.
func newDumpsClient(config *rest.Config, client *http.Client, warnings io.Writer) (versioned.Interface, error) {
	config = rest.CopyConfig(config)
	config.GroupVersion = &v1alpha1.SchemeGroupVersion
	config.APIPath = "/apis"
	codecs := serializer.NewCodecFactory(scheme.Scheme, serializer.WithSerializer(cbor.NewSerializerInfo))
	config.NegotiatedSerializer = codecs.WithoutConversion()
	c, err := rest.RESTClientForConfigAndClient(config, explainRetries(client, codecs.UniversalDeserializer(), warnings))
	if err != nil {
		return nil, err
	}
	return versioned.New(c), nil
}

// request returns a request for a part of a dump. The query parameter selects it: its format, or a
// module.
func (s *Session) request(namespace, name, subresource string) *rest.Request {
	return s.Dumps.CoredumpV1alpha1().RESTClient().Get().Namespace(namespace).Resource("coredumps").Name(name).SubResource(subresource)
}

// GetJSON returns a request for a path of kube-apiserver that the clients have no type for.
func (s *Session) GetJSON(path ...string) *rest.Request {
	return s.Core.CoreV1().RESTClient().Get().AbsPath(path...).SetHeader("Accept", "application/json")
}

// CrashContext returns the files in the crash context of a dump. Its errors are those of the API.
func (s *Session) CrashContext(ctx context.Context, namespace, name string) ([]contextarchive.File, error) {
	archive, err := s.request(namespace, name, "dump").Param("format", "context.tar.zst").Stream(ctx)
	if err != nil {
		return nil, err
	}
	defer archive.Close()
	return contextarchive.Decode(archive)
}

// Object returns a part of a dump for package fetch, like request. Its requests use HTTP/1.1, so
// that each has its own connection and a lost packet delays only one of them. They have no timeout,
// because their duration depends on the size of the dump.
func (s *Session) Object(name, parameter, value string) (*fetch.Object, error) {
	config := rest.CopyConfig(s.config)
	config.NextProtos = []string{"http/1.1"}
	return s.object(config, name, parameter, value)
}

// ObjectForSmallReads is like Object, but its requests share the connection of the session if that
// uses HTTP/2. Each further connection would first need two round trips.
func (s *Session) ObjectForSmallReads(name, parameter, value string) (*fetch.Object, error) {
	return s.object(rest.CopyConfig(s.config), name, parameter, value)
}

func (s *Session) object(config *rest.Config, name, parameter, value string) (*fetch.Object, error) {
	config.Timeout = 0
	client, err := s.login.client(config)
	if err != nil {
		return nil, err
	}
	// The API server never redirects.
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	url := func(subresource string) string {
		return s.request(s.Namespace, name, subresource).Param(parameter, value).URL().String()
	}
	return &fetch.Object{
		Client: client, RangeURL: url("dump"), StreamURL: url("proxy"), PermanentError: s.PermanentError,
	}, nil
}

// PermanentError returns an error if a request that failed with e cannot succeed when it is
// repeated, and nil otherwise.
func (s *Session) PermanentError(ctx context.Context, e *fetch.StatusError) error {
	if e.Code == http.StatusUnauthorized && s.loginExpired(ctx) {
		return fetch.ErrLogin
	}
	var status apierrors.StatusError
	if json.Unmarshal(e.Body, &status.ErrStatus) == nil && apierrors.HasStatusCause(&status, v1alpha1.CauseCorrupt) {
		return fetch.ErrMismatch // the stored object does not match its record
	}
	return nil
}

// loginExpired reports whether kube-apiserver rejects the credentials. After a restart, the
// aggregated API server may reject valid credentials for some seconds, until it has the certificate
// of kube-apiserver.
func (s *Session) loginExpired(ctx context.Context) bool {
	_, err := s.userName(ctx)
	return apierrors.IsUnauthorized(err) || errors.Is(err, fetch.ErrLogin)
}

// userName returns the name of the user on kube-apiserver.
func (s *Session) userName(ctx context.Context) (string, error) {
	reviews := s.Core.AuthenticationV1().SelfSubjectReviews()
	review, err := reviews.Create(ctx, &authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
	if err != nil {
		return "", err
	}
	return review.Status.UserInfo.Username, nil
}

// serverClock knows the time of the API server from the header Date of its responses.
type serverClock struct {
	local  func() time.Time
	offset atomic.Int64 // a time.Duration
}

func (c *serverClock) now() time.Time {
	return c.local().Add(time.Duration(c.offset.Load())).Truncate(time.Second)
}

// wrap corrects the offset if the date of a response is outside the time of its request. A slow
// response therefore does not set the clock back.
func (c *serverClock) wrap(next http.RoundTripper) http.RoundTripper {
	return roundTrip(func(r *http.Request) (*http.Response, error) {
		sent := c.now()
		resp, err := next.RoundTrip(r)
		if err != nil {
			return nil, err
		}
		date, dateErr := http.ParseTime(resp.Header.Get("Date"))
		if outside := date.Before(sent) || date.After(c.now()); outside && dateErr == nil {
			c.offset.Store(int64(date.Sub(c.local())))
		}
		return resp, nil
	})
}

// Now returns the local time plus the offset of the server, rounded down to a second like the times
// of the API. The offset is 0 until the first response. The result can jump, so it is not for
// timeouts.
func (s *Session) Now() time.Time { return s.clock.now() }

// Server returns the address of the cluster, as in the kubeconfig.
func (s *Session) Server() string { return s.config.Host }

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
