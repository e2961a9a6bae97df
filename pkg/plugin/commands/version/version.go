// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package version contains the command version, which prints the versions of the plugin and of the
// API server.
package version

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/apierror"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/util/version"
)

// versions is the output of version as JSON.
type versions struct {
	Client string `json:"clientVersion"`
	Server string `json:"serverVersion,omitempty"`
}

// Command returns the command version.
func Command(a *cli.App) *cobra.Command {
	var onlyClient bool
	var output string
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the versions of the plugin and of the API server",
		Long: "version prints the version of this plugin and of the coredump API server in the cluster. " +
			"They can differ by one release. " +
			"If the server does not respond, version prints the plugin's version, and fails.",
		Example:           "  kubectl coredump version\n  kubectl coredump version --client",
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			v := versions{Client: version.Get()}
			if !onlyClient {
				v.Server, err = serverVersion(cmd.Context(), a)
			}
			return cmp.Or(v.print(a, output), err)
		},
	}
	cmd.Flags().BoolVar(&onlyClient, "client", false, "print only the version of the plugin, and send no request")
	cmd.Flags().StringVarP(&output, "output", "o", "", "output format: json or yaml")
	cli.LimitFlag(cmd, "output", []string{"json", "yaml"})
	return cmd
}

func (v versions) print(a *cli.App, output string) error {
	if output != "" {
		return cli.Marshal(a.Out, v, output)
	}
	return a.Print(func(w io.Writer) {
		fmt.Fprint(w, "Client Version: "+v.Client+"\n"+cli.Enclose("Server Version: ", cli.Line(v.Server), "\n"))
	})
}

// serverVersion reads the version from the OpenAPI document of the API group. kube-apiserver passes
// that request to the server, but not one for /version, and all users may send it.
func serverVersion(ctx context.Context, a *cli.App) (string, error) {
	s, err := cluster.Connect(a)
	if err != nil {
		return "", err
	}
	var document struct{ Info struct{ Version string } }
	get := func(prefix string) ([]byte, error) {
		return s.Dumps.CoredumpV1alpha1().RESTClient().Get().AbsPath(prefix, v1alpha1.SchemeGroupVersion.String()).
			SetHeader("Accept", "application/json").DoRaw(ctx)
	}
	data, err := get("/openapi/v3/apis")
	if apierror.APIMissing(err) { // after an installation, kube-apiserver serves the API before its document
		if _, err = get("/apis"); err == nil {
			err = cli.Errorf(cli.ExitOther, "the cluster has the coredump API, but does not publish its version yet; try again in a minute")
		}
	}
	if err == nil {
		err = json.Unmarshal(data, &document)
	}
	if err != nil {
		return "", fmt.Errorf("read the version of the API server: %w", err)
	}
	return document.Info.Version, nil
}
