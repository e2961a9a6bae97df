// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package app implements the command line of the program apiserver.
package app

import (
	"context"

	"github.com/spf13/cobra"
	logsapi "k8s.io/component-base/logs/api/v1"
	_ "k8s.io/component-base/logs/json/register" // --logging-format=json

	"example.io/coredump/pkg/util/help"
	"example.io/coredump/pkg/util/version"
)

const long = `apiserver serves core dumps from an object store through the Kubernetes API.

It is an aggregated API server for the API group coredump.example.io/v1alpha1, with the resources
coredumps, podcrashes, crashgroups and coredumpendpoints. Users download core dumps through the
subresources dump and proxy. kube-apiserver authenticates the users and authorizes their requests
(RBAC).

The server has no state, so you can run any number of replicas. The flag --store is required.
Outside of a pod, --kubeconfig is also required, and is the default of --authentication-kubeconfig
and --authorization-kubeconfig. The server exits with 0 after SIGTERM or SIGINT, and with 1 after an
error.

Lists always show the current state. With the parameter limit, the last page can be empty, and so
can the first pages of podcrashes in a large bucket. With resourceVersion=0, the server ignores
limit, unless the list does not fit into its memory (--memory-limit). With 512Mi, a list can have
116 MiB of JSON. An archive holds at most 10,000 dumps, 200,000 files and 16 MiB of records.

Watches read the journals that nodes write below _node/changes/. New crashes arrive within two
intervals (--watch-interval), or later if a namespace with about 100,000 crashes has new ones all
the time. Deletions, and crashes that a journal lacks, arrive when the server lists the records
again: after a run of gc, or else every 15s for each 1,000 watched objects, plus up to a minute for
each watched namespace. While the store is unavailable, watches stay open. The server closes the
watch of a client that reads too slowly, and the client can resume it.

A watch can continue from the resource version of an event; get and lists return the version of the
object itself. A DELETED object may contain only the fields that follow from its name. A watch ends with
410 Expired after:
  -  an old version, or the version of a list with other selectors
  -  a deletion that only another replica has seen, or the deletion of the namespace
  -  an initial event other than the last
  -  very many changes at once
  -  the recovery of a namespace that a watch of all crashgroups has skipped
  -  a list from another replica, if it had several pages or crashgroups have changed since

The log names the user, audit ID, object, format, bytes and first 40 dumps of each download. So does
the audit log (--audit-policy-file), in annotations with the prefix coredump.example.io/.`

const example = `  # In a pod:
  apiserver --store="s3://coredumps?region=eu-central-1"

  # Outside of a pod, as an administrator of the cluster:
  apiserver --store="s3://coredumps?endpoint=http://127.0.0.1:9000" \
    --kubeconfig="$HOME/.kube/config" --cert-dir=certs \
    --bind-address=127.0.0.1 --secure-port=8443

  # Download the dumps of the pod cart-1 from that server:
  shop=/apis/coredump.example.io/v1alpha1/namespaces/shop
  kubectl get --raw $shop/coredumpendpoints/cart-1/dump \
    --server=https://127.0.0.1:8443 \
    --certificate-authority=certs/apiserver.crt | tar -zxv`

// NewCommand returns the command. The server stops when ctx ends.
func NewCommand(ctx context.Context) *cobra.Command {
	o := newOptions()
	cmd := &cobra.Command{
		Use:     "apiserver --store=URL [flags]",
		Short:   "Serve core dumps through the Kubernetes API",
		Long:    long,
		Example: example,
		Version: version.Get(),
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if err := o.validate(); err != nil {
				return err
			}
			if err := logsapi.ValidateAndApply(o.logs, nil); err != nil {
				return err
			}
			return o.run(ctx)
		},
	}
	help.AddFlags(cmd, o.flags())
	return cmd
}
