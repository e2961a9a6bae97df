// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/storage"
)

// CompleteFlags completes the values of --namespace and --context.
func CompleteFlags(a *cli.App, root *cobra.Command) {
	_ = root.RegisterFlagCompletionFunc("namespace", func(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return Complete(a, namespaceNames)(cmd, nil, prefix)
	})
	_ = root.RegisterFlagCompletionFunc("context", func(_ *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		config, _ := a.Config.ToRawKubeConfigLoader().RawConfig() // without a kubeconfig, there are no contexts
		names := map[string]string{}
		for name := range config.Contexts {
			names[name] = ""
		}
		return completions(names, prefix), cobra.ShellCompDirectiveNoFileComp
	})
}

// namespaceNames are the candidates for namespaces. Most tenants cannot list them, and get those
// that their kubeconfig names for the cluster.
func namespaceNames(ctx context.Context, s *Session, _ string) (map[string]string, error) {
	names := map[string]string{}
	add := func(name string) {
		if storage.ValidNamespace(name) {
			names[name] = ""
		}
	}
	list, err := s.Core.CoreV1().Namespaces().List(ctx, metav1.ListOptions{Limit: completionLimit})
	if err == nil {
		for i := range list.Items {
			add(list.Items[i].Name)
		}
		return names, nil
	}
	config, err := s.App.Config.ToRawKubeConfigLoader().RawConfig()
	for _, c := range config.Contexts {
		if cluster := config.Clusters[c.Cluster]; cluster != nil && cluster.Server == s.config.Host {
			add(c.Namespace)
		}
	}
	return names, err
}
