// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"maps"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/podstate"
	"example.io/coredump/pkg/plugin/rollout"
	"example.io/coredump/pkg/storage"
)

const (
	// completionTimeout limits how long the shell waits after the Tab key.
	completionTimeout = 3 * time.Second
	// completionLimit is the maximum number of objects that completion requests.
	completionLimit = 1000
)

// candidates returns what can follow a prefix, with descriptions, which can be empty. The caller
// filters them. Names that are not valid in Kubernetes could contain shell commands.
type candidates func(ctx context.Context, s *Session, prefix string) (map[string]string, error)

// Complete returns a function that completes the first argument of a command. If a request fails,
// there are no completions.
func Complete(a *cli.App, find candidates) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		s, err := Connect(a)
		if len(args) > 0 || err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
		defer cancel()
		s = s.WithoutStacks()
		descriptions, err := find(ctx, s, prefix)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return completions(asTyped(descriptions, prefix), prefix), cobra.ShellCompDirectiveNoFileComp
	}
}

// CompleteEach is like Complete, for any argument or for the value of a flag.
func CompleteEach(a *cli.App, find candidates) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return Complete(a, find)(cmd, nil, prefix)
	}
}

// asTyped returns the candidates with their kind as a prefix spells it, such as deploy/.
func asTyped(descriptions map[string]string, prefix string) map[string]string {
	kind, begun, _ := splitKind(prefix)
	if kind == "" {
		return descriptions
	}
	typed := map[string]string{}
	for candidate, description := range descriptions {
		if name, found := strings.CutPrefix(candidate, kind+"/"); found {
			typed[strings.TrimSuffix(prefix, begun)+name] = description
		}
	}
	return typed
}

// completions returns the candidates with a prefix in the format of cobra.
func completions(descriptions map[string]string, prefix string) (names []string) {
	for _, name := range cli.SortedKeys(descriptions) {
		if strings.HasPrefix(name, prefix) {
			names = append(names, name+cli.Enclose("\t", descriptions[name], ""))
		}
	}
	return names
}

// DumpNames are the candidates for dumps, and pods that have dumps.
func DumpNames(ctx context.Context, s *Session, _ string) (map[string]string, error) {
	dumps, err := s.listDumps(ctx, s.Namespace, metav1.ListOptions{Limit: completionLimit})
	return describeRecords(s.Namespace, dumps), err
}

// CrashNames are the candidates for the newest crashes with and without a dump, and their pods.
func CrashNames(ctx context.Context, s *Session, _ string) (map[string]string, error) {
	crashes, _, err := s.NewestCrashes(ctx, s.Namespace, metav1.ListOptions{}, s.Now().Add(-Recent))
	return describeRecords(s.Namespace, crashes), err
}

func describeRecords(namespace string, records []Record) map[string]string {
	descriptions := map[string]string{}
	for _, r := range records {
		if key, err := storage.ParseName(namespace, r.Name); err == nil {
			descriptions[key.Name()] = strings.TrimSpace(cli.Line(r.Spec.Process.SignalName) + " " + key.Time().Format(time.RFC3339))
			descriptions[key.Pod] = "the newest dump of this pod"
		}
	}
	return descriptions
}

// WithGroups returns the candidates of find, and the workloads that have crashed. After "group/",
// it returns the crash groups.
func WithGroups(find candidates) candidates {
	return func(ctx context.Context, s *Session, prefix string) (map[string]string, error) {
		descriptions := map[string]string{}
		if !strings.Contains(prefix, "/") {
			found, err := find(ctx, s, prefix)
			if err != nil {
				return nil, err
			}
			descriptions = found
		}
		groups, _ := s.WorkloadGroups(ctx, s.Namespace, "") // the other names are useful without them
		for _, g := range groups {
			if strings.HasPrefix(prefix, GroupPrefix) && storage.ValidPod(g.Name) {
				descriptions[GroupPrefix+g.Name] = cli.Line(g.Status.Text)
			}
			if isController(g.Spec.Workload) {
				descriptions[g.Spec.Workload] = ""
			}
		}
		return descriptions, nil
	}
}

// AllNames are the candidates of a command that also explains workloads without a record. Either
// part is useful without the other.
func AllNames(ctx context.Context, s *Session, prefix string) (map[string]string, error) {
	names, _ := WorkloadNames(ctx, s, prefix)
	recorded, _ := WithGroups(CrashNames)(ctx, s, prefix)
	maps.Copy(names, recorded)
	return names, nil
}

// WorkloadNames are candidates such as deployment/checkout.
func WorkloadNames(ctx context.Context, s *Session, _ string) (map[string]string, error) {
	all, err := rollout.Read(ctx, s.Core, s.Namespace)
	names := map[string]string{}
	for _, w := range all {
		if IsWorkloadName(w.Name) {
			names[w.Name] = ""
		}
	}
	return names, err
}

// PodNames are the candidates for running pods and their workloads.
func PodNames(ctx context.Context, s *Session, _ string) (map[string]string, error) {
	pods, err := s.listPods(ctx, metav1.ListOptions{FieldSelector: "status.phase=Running"})
	names := map[string]string{}
	for i := range pods {
		if name := pods[i].Name; storage.ValidPod(name) {
			names[name] = ""
		}
		if workload := podstate.WorkloadOf(&pods[i]); isController(workload) {
			names[workload] = ""
		}
	}
	return names, err
}

// isController reports whether a workload has a valid name, and is not a single pod.
func isController(workload string) bool {
	return IsWorkloadName(workload) && !strings.HasPrefix(workload, "pod/")
}

// CompleteFlags completes the values of --namespace and --context.
func CompleteFlags(a *cli.App, root *cobra.Command) {
	_ = root.RegisterFlagCompletionFunc("namespace", CompleteEach(a, NamespaceNames))
	_ = root.RegisterFlagCompletionFunc("context", func(_ *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		config, _ := a.Config.ToRawKubeConfigLoader().RawConfig() // without a kubeconfig, there are no contexts
		names := map[string]string{}
		for name := range config.Contexts {
			names[name] = ""
		}
		return completions(names, prefix), cobra.ShellCompDirectiveNoFileComp
	})
}

// NamespaceNames are the candidates for namespaces. Most tenants cannot list them, and get those
// that their kubeconfig names for the cluster.
func NamespaceNames(ctx context.Context, s *Session, _ string) (map[string]string, error) {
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

// NamespaceUIDs are the candidates of the form NAME/UID for the namespaces that exist.
func NamespaceUIDs(ctx context.Context, s *Session, _ string) (map[string]string, error) {
	list, err := s.Core.CoreV1().Namespaces().List(ctx, metav1.ListOptions{Limit: completionLimit})
	if err != nil {
		return nil, err
	}
	names := map[string]string{}
	for _, n := range list.Items {
		if storage.ValidNamespace(n.Name) && storage.ValidUID(string(n.UID)) {
			names[n.Name+"/"+string(n.UID)] = "the namespace that exists now"
		}
	}
	return names, nil
}
