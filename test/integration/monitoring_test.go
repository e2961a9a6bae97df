// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// query is a query of the dashboard or the alerts. The text that describes its result uses labels,
// such as "{{reason}}" or "{{ $labels.reason }}".
type query struct{ name, expr, text string }

// TestDashboardAndAlertsUseExistingMetrics evaluates all queries with the metrics that the running
// programs serve. Each query must have a result with the labels that it uses.
func TestDashboardAndAlertsUseExistingMetrics(t *testing.T) {
	promtool := required.Promtool(t)
	type object = map[string]any
	var series, tests []object
	for _, name := range shared.scrape(t) {
		series = append(series, object{"series": name, "values": "1+0x12"})
	}
	label := regexp.MustCompile(`{{(?: \$labels\.)?([a-z]+)`)
	comparison := regexp.MustCompile(` (==|<=|>) ([0-9])`) // removes results without "bool"
	variables := strings.NewReplacer("$cluster", ".*", "$namespace", ".*", "$__range", "1h", "$__interval", "10m", "$__rate_interval", "10m")
	for _, q := range append(dashboardQueries(t), alertQueries(t)...) {
		expr := "(" + comparison.ReplaceAllString(variables.Replace(q.expr), " $1 bool $2") + ")"
		var used, want []string
		for _, l := range label.FindAllStringSubmatch(q.text, -1) {
			if slices.Contains(used, "has_"+l[1]) {
				continue
			}
			expr = fmt.Sprintf(`label_replace(%s, "has_%s", "yes", %[2]q, ".+")`, expr, l[1])
			used = append(used, "has_"+l[1])
			want = append(want, "has_"+l[1]+`="yes"`)
		}
		tests = append(tests, object{"name": q.name, "interval": "5m", "input_series": series, "promql_expr_test": []object{{
			"expr": "group by (" + strings.Join(used, ", ") + ") (" + expr + ")", "eval_time": "1h",
			"exp_samples": []object{{"labels": "{" + strings.Join(want, ", ") + "}", "value": 1}},
		}}})
	}
	data, err := yaml.Marshal(object{"evaluation_interval": "5m", "tests": tests})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "tests.yaml")
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool test rules failed: %v\n%s", err, out)
	}
}

func dashboardQueries(t *testing.T) (all []query) {
	data, err := os.ReadFile(filepath.Join(shared.repo, "artifacts/helm/coredump/monitoring/dashboard.json"))
	if err != nil {
		t.Fatal(err)
	}
	var board struct { // the used fields of Grafana's JSON model
		Templating struct {
			List []struct {
				Name  string
				Query any // a string or an object
			}
		}
		Panels []struct {
			Title   string
			Targets []struct{ Expr, LegendFormat string }
		}
	}
	if err := json.Unmarshal(data, &board); err != nil {
		t.Fatal(err)
	}
	values := regexp.MustCompile(`label_values\((.*), ([a-z]+)\)`)
	for _, v := range board.Templating.List {
		if m := values.FindStringSubmatch(fmt.Sprint(v.Query)); m != nil {
			all = append(all, query{"variable " + v.Name, m[1], "{{" + m[2] + "}}"})
		}
	}
	for _, p := range board.Panels {
		if len(p.Targets) == 0 {
			t.Errorf("the panel %q has no query", p.Title)
		}
		for _, q := range p.Targets {
			all = append(all, query{p.Title, q.Expr, q.LegendFormat})
		}
	}
	return all
}

func alertQueries(t *testing.T) (all []query) {
	var rules struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr string
				Annotations map[string]string
			}
		}
	}
	data, err := os.ReadFile(filepath.Join(shared.repo, "artifacts/helm/coredump/monitoring/rules.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(data, &rules); err != nil {
		t.Fatal(err)
	}
	for _, g := range rules.Groups {
		for _, r := range g.Rules {
			if strings.Contains(r.Expr, "crash") {
				// Without new crashes, these rules have no result. The tests of package artifacts
				// cover them.
				r.Expr = "coredump_nodehandler_crashes_total"
			}
			if strings.Contains(r.Expr, "exits_total") { // the same
				r.Expr = "coredump_nodehandler_exits_total"
			}
			all = append(all, query{r.Alert, r.Expr, r.Annotations["description"]})
		}
	}
	return all
}

// scrape returns the names and labels of the metrics of all programs, as Prometheus stores them.
func (f *fixture) scrape(t *testing.T) (series []string) {
	t.Helper()
	host, err := os.MkdirTemp("", "host-") // the path must be short, because it is part of core_pattern
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(host)
	shell(t, host, "", "mkdir -p kernel/random && echo core > kernel/core_pattern && echo 0 > kernel/core_pipe_limit && echo b > kernel/random/boot_id")
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	handler, err := f.system.StartNodeHandler(ctx, t.TempDir(), "--capture=pipe", "--proc-sys="+host, "--host-dir="+host,
		"--corepipe="+filepath.Join(f.bin, "corepipe"))
	if err != nil {
		t.Fatal(err)
	}
	defer handler.Kill()
	textfile := filepath.Join(t.TempDir(), "gc.prom")
	if out, err := f.system.GC(t.Context(), "--metrics-textfile="+textfile); err != nil {
		t.Fatalf("gc failed: %v\n%s", err, out)
	}
	pair, err := f.cluster.ClientCertificate("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	all := shell(t, host, "", "cat "+textfile) + f.awaitNotify(t)
	for _, url := range []string{handler.URL, f.system.APIServerURL(), f.cluster.Server} {
		code, metrics := fetch(t, f.client(t, pair.Cert, pair.Key), url+"/metrics", nil)
		if code != http.StatusOK {
			t.Fatalf("%s/metrics: %d", url, code)
		}
		all += metrics
	}
	// kube-state-metrics is not part of the tests. docs/metrics/workload/cronjob-metrics.md in its
	// repository describes these metrics.
	for _, name := range []string{"created", "status_last_successful_time", "status_last_schedule_time", "next_schedule_time"} {
		all += "kube_cronjob_" + name + "{cronjob=\"coredump-gc\"} 1\n"
	}
	for _, m := range regexp.MustCompile(`(?m)^((?:coredump|aggregator|kube_cronjob)_[a-z_]+)(?:\{(.*)\})? `).FindAllStringSubmatch(all, -1) {
		series = append(series, fmt.Sprintf(`%s{cluster="c",instance="i",%s}`, m[1], m[2]))
	}
	return series
}

// TestPrometheusReadsMetricsOfAPIServer uses the account that the Helm chart creates for
// Prometheus.
func TestPrometheusReadsMetricsOfAPIServer(t *testing.T) {
	f := &shared
	rendered := f.mustHelm(t, "template", "coredump", filepath.Join(f.repo, "artifacts/helm/coredump"), "--show-only=templates/monitoring.yaml",
		"--set=image.registry=coredump.invalid,store.url=s3://coredumps,monitoring.prometheusOperator=true")
	for document := range strings.SplitSeq(rendered, "\n---\n") {
		if strings.Contains(document, "monitoring.coreos.com") {
			continue // the cluster has no Prometheus Operator
		}
		cmd := f.cluster.Command(t.Context(), f.cluster.Admin, "apply", "-f", "-")
		cmd.Stdin = strings.NewReader(document)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("kubectl apply failed: %v\n%s", err, out)
		}
	}
	token := strings.TrimSpace(f.admin(t, "create", "token", "-n", cluster.SystemNamespace, "coredump-metrics"))
	header := map[string]string{"Authorization": "Bearer " + token}
	for path, want := range map[string]int{"/metrics": http.StatusOK, "/apis/coredump.example.io/v1alpha1/coredumps": http.StatusForbidden} {
		if code, body := fetch(t, f.client(t, "", ""), f.system.APIServerURL()+path, header); code != want {
			t.Errorf("%s: %d, want %d\n%s", path, code, want, body)
		}
	}
}
