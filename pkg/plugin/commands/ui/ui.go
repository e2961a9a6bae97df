// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package ui contains the command ui, which shows crashes in the browser.
package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/apierror"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/pages"
	"example.io/coredump/pkg/plugin/symbolize"
	"example.io/coredump/pkg/plugin/triage"
)

// options are the flags of the command ui.
type options struct {
	allNamespaces, noBrowser bool
	filter                   cluster.Filter
	symbols                  symbolize.Flags
}

// Command returns the command ui.
func Command(a *cli.App) *cobra.Command {
	o := &options{}
	cmd := &cobra.Command{
		Use:   "ui [NAME]",
		Short: "Show what fails now, and all crashes, in the browser",
		Long: "ui serves pages about the crashes of a namespace until you press Ctrl-C, and opens them in your browser. " +
			"The pages show what fails now, what is new or gets worse, the stacks, and what the crashes have in common.\n\n" +
			"NAME selects the first page: a crash, the newest crash of a pod, or a crash group. " +
			"A workload or a selector limits the first page to those workloads. " +
			"So does a pod that has no recorded crash, but fails or is not ready yet. " +
			"If the coredump API is missing or unavailable, that page still shows what fails now.\n\n" +
			"Only your browser can read the pages: ui listens on 127.0.0.1, and the address contains a secret. " +
			"It reads the cluster with your kubeconfig and changes nothing. " +
			"You need the role view, which can also read the logs of exits. " +
			"The log that is stored with a core dump needs coredump-downloader.\n\n" + cluster.NamesHelp,
		Example: "  kubectl coredump ui -n shop\n" +
			"  kubectl coredump ui deployment/checkout -n shop\n" +
			"  kubectl coredump ui -A --no-browser",
		ValidArgsFunction: cluster.Complete(a, cluster.WithGroups(cluster.CrashNames)),
		Args:              cli.OptionalArgument,
		RunE:              cluster.Run(a, o.run),
	}
	cmd.Flags().BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "show crashes of all namespaces")
	cmd.Flags().BoolVar(&o.noBrowser, "no-browser", false, "only print the address")
	o.filter.AddSelector(cmd.Flags())
	o.symbols.Add(cmd.Flags())
	return cmd
}

// run serves the pages until ctx is done, and shows the one that the argument selects.
func (o *options) run(ctx context.Context, s *cluster.Session, args []string) error {
	resolver, err := o.symbols.Open(s.App.ErrOut, "")
	if err != nil {
		return err
	}
	defer resolver.Close()
	resolver.Connect(s)
	namespace := s.Namespace
	if o.allNamespaces {
		namespace = ""
	}
	if err := s.RequirePermissions(ctx, namespace, cluster.ListPermission); err != nil && !apierror.APIMissing(err) {
		return err
	}
	d := &data{Session: s, scope: namespace, symbols: resolver}
	path, err := d.selectPage(ctx, o.filter, args)
	lacksAPI := apierror.APIMissing(err) || cluster.IsUnavailable(err)
	if name := cmp.Or(args...); lacksAPI && cluster.CanNameWorkload(name) {
		fmt.Fprintf(s.App.ErrOut, "warning: %s is only a filter, because the crashes cannot be read: %s\n",
			name, cli.Message(err))
		d.target = cluster.Target{Filter: o.filter}
		path = pages.FilterPath(name[strings.IndexByte(name, '/')+1:])
	} else if err != nil {
		return err
	}
	return serve(ctx, d, path, !o.noBrowser)
}

// selectPage returns the path of the page that the argument and the flags select. For a workload, a
// selector, or a pod that fails without a crash, that is the first page, and selectPage limits it.
func (d *data) selectPage(ctx context.Context, filter cluster.Filter, args []string) (string, error) {
	limited, cancel := context.WithTimeout(ctx, groupsTimeout)
	defer cancel()
	partial, gaps := d.WithGaps()
	t, err := partial.Resolve(limited, d.scope, filter, args...)
	for _, skipped := range cli.SortedKeys(gaps.Skipped) {
		fmt.Fprintln(d.App.ErrOut, "warning: "+gaps.Skipped[skipped])
	}
	switch {
	case err != nil:
		return "", err
	case t.Pod != "":
		path, err := pagePath(limited, d.Session, t)
		if cli.ExitCode(ctx, err) != cli.ExitNotFound {
			return path, err
		}
		if state := triage.Workload(ctx, d.Session, "pod/"+t.Pod, ""); state == nil || state.Status == triage.Running {
			return "", err
		}
	case t.Crash+t.Group != "": // without the API, these have no page
		return pagePath(ctx, d.ForAnswer(), t)
	}
	d.target = t
	if d.scope != "" && d.IsUnknown(ctx, t) {
		fmt.Fprintln(d.App.ErrOut, "warning:", d.UnknownNameError(t))
	}
	return "", nil
}

// pagePath returns the path of the page about a crash group, a crash, or the newest crash of a pod.
func pagePath(ctx context.Context, s *cluster.Session, t cluster.Target) (string, error) {
	if t.Group != "" {
		g, err := s.NamedGroup(ctx, t)
		if err != nil {
			return "", err
		}
		return pages.GroupPath(g.Namespace, g.Name), nil
	}
	t.Latest = 1
	r, err := s.FindRecord(ctx, t)
	if err != nil {
		return "", s.OrUnknownName(ctx, t, err)
	}
	return pages.CrashPath(r.Namespace, r.Name), nil
}

// serve serves the pages until ctx is done, and shows the one with the path.
func serve(ctx context.Context, d *data, path string, browser bool) error {
	s := d.Session
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	pages := pages.NewServer(d, listener.Addr().String(), describeScope(s, d.scope)+cli.Enclose(", ", d.target.Name(), "")+cli.Enclose(", ", d.target.Labels, ""), s.Now)
	pages.Flags = s.App.ClusterFlags()
	server := &http.Server{Handler: pages, ReadHeaderTimeout: 10 * time.Second}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	fmt.Fprintf(s.App.Out, "Crashes: %s\nPress Ctrl-C to stop.\n", pages.URL(path))
	if browser {
		go openBrowser(ctx, s.App, pages.TicketURL(path))
	}
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// describeScope returns the name of the kubeconfig context, and the namespace.
func describeScope(s *cluster.Session, namespace string) string {
	scope := cmp.Or(cli.Enclose("namespace ", namespace, ""), "all namespaces")
	raw, err := s.App.Config.ToRawKubeConfigLoader().RawConfig()
	if err != nil {
		return scope
	}
	return cli.Enclose("", cmp.Or(*s.App.Config.Context, raw.CurrentContext), ", ") + scope
}

// openBrowser opens a URL in the default browser of the user.
func openBrowser(ctx context.Context, a *cli.App, url string) {
	open := []string{"setsid", "xdg-open"} // otherwise, Ctrl-C would also end a browser that it starts
	switch runtime.GOOS {
	case "darwin":
		open = []string{"open"}
	case "windows":
		open = []string{"rundll32", "url.dll,FileProtocolHandler"}
	}
	// The program can be the browser itself, which outlives the plugin.
	err := a.Exec(context.WithoutCancel(ctx), cli.Program{Args: append(open, url), Out: io.Discard, Err: io.Discard})
	if err != nil {
		fmt.Fprintln(a.ErrOut, "The browser cannot be started: "+cli.Message(err)+". Open the address yourself.")
	}
}
