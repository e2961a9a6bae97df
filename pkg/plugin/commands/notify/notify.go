// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package notify contains the command notify, which reports crash groups to Alertmanager.
//
// A watch notices the namespaces that can have news (watch.go). notify then reads their groups, and
// the records of the workloads that have crashed again (namespace.go).
//
// The groups (event.go) and the crash loops (loops.go) of a namespace yield events, which
// are limited (limits.go), worded (message.go) and posted (alertmanager.go). The labels and the end
// of an alert follow from the groups and the records, so all replicas send the same one, also after
// a restart. Alertmanager delivers it once.
package notify

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/validate/content"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

const long = `notify sends an alert to Alertmanager when a crash loop begins, and for each crash group that is new, gets
worse, or comes back after it had ended. The alert names the cause, and what a rollout has changed. It advises a
rollback only if the failures began with the new pods. It contains no values of variables or arguments, and no text of
a log without --log-lines.

notify runs until it is interrupted, and stores nothing. Several replicas send the same alerts, which Alertmanager
delivers once. It needs the ClusterRole coredump-viewer, and permission to list workloads and their revisions.

If notify cannot prove that a group is new, it says so, at most once an hour for each workload. After 10 alerts in an
hour, a namespace gets one summary instead of further alerts.`

// options are the flags of the command notify.
type options struct {
	alertmanagers []string
	credentials   string
	allNamespaces bool
	labels        []string
	logLines      bool
	clusterName   string
	listen        string
	interval      time.Duration
}

// Command returns the command notify.
func Command(a *cli.App) *cobra.Command {
	o := &options{}
	cmd := &cobra.Command{
		Use:     "notify --alertmanager=URL",
		Short:   "Report new crashes to Alertmanager",
		Long:    long,
		Example: "  kubectl coredump notify -A --alertmanager=http://127.0.0.1:9093 --label=team",
		Args:    cli.NoArguments,
		PreRunE: o.validate,
		RunE:    cluster.Run(a, o.run),
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.alertmanagers, "alertmanager", nil,
		"URL of an Alertmanager; repeat it for each of its replicas")
	f.StringVar(&o.credentials, "credentials", "",
		"directory with optional files for Alertmanager: ca.crt, tls.crt and tls.key, "+
			"and either token, or username and password")
	f.BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "report the crashes of all namespaces")
	f.StringSliceVar(&o.labels, "label", nil,
		"label of the pod or else of its workload that alerts get, with _ for each punctuation mark in its name")
	f.BoolVar(&o.logLines, "log-lines", false,
		"add the line of the stored log that explains an exit, where notify has the role coredump-log-reader; "+
			"the line can contain secrets")
	f.StringVar(&o.clusterName, "cluster-name", "", "value for the label cluster of the alerts")
	f.StringVar(&o.listen, "listen", "", "address for /metrics, such as :8080")
	f.DurationVar(&o.interval, "interval", 10*time.Second,
		"time between the requests to Alertmanager, and for which notify collects the crashes of a new group")
	return cmd
}

func (o *options) validate(*cobra.Command, []string) error {
	if len(o.alertmanagers) == 0 {
		return cli.Usagef("--alertmanager is required")
	}
	for _, address := range o.alertmanagers {
		u, err := url.Parse(address)
		if err != nil || !slices.Contains([]string{"http", "https"}, u.Scheme) || u.Host == "" || u.User != nil {
			return cli.Usagef("--alertmanager must be a URL with http or https; a password belongs in --credentials")
		}
		if strings.ContainsAny(address, "?#") { // as in an address from a browser
			return cli.Usagef("--alertmanager must be a URL without ? and #")
		}
	}
	used := slices.Clone(ownLabels)
	for _, key := range o.labels {
		if content.IsLabelKey(key) != nil || slices.Contains(used, labelName(key)) {
			return cli.Usagef("--label=%s must be the key of a label, and none of %v", key, used)
		}
		used = append(used, labelName(key))
	}
	if _, err := os.ReadDir(o.credentials); err != nil && o.credentials != "" {
		return cli.Usagef("--credentials: %w", err)
	}
	if o.interval <= 0 || o.interval > 5*time.Minute { // retries must fit into the window
		return cli.Usagef("--interval must be above 0, and at most 5m")
	}
	return nil
}

func (o *options) run(ctx context.Context, s *cluster.Session, _ []string) error {
	if o.allNamespaces {
		s.Namespace = ""
	}
	if err := s.RequirePermissions(ctx, s.Namespace, cluster.ListPermission); err != nil {
		return err
	}
	if err := s.LimitResponses(maxWorkloadList); err != nil {
		return err
	}
	n := newNotifier(s, *o)
	if o.listen != "" {
		listener, err := net.Listen("tcp", o.listen)
		if err != nil {
			return cli.Usagef("--listen: %w", err)
		}
		server := &http.Server{Handler: http.HandlerFunc(n.serveMetrics), ReadTimeout: time.Minute}
		defer server.Close()
		go func() { _ = server.Serve(listener) }() // it retries temporary errors, and ends with Close
	}
	n.loop(ctx)
	return nil
}
