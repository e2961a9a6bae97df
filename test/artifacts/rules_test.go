// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"example.io/coredump/test/required"
)

const rulesFile = "helm/coredump/monitoring/rules.yaml"

// steady returns the values of a counter that never changes. Two scrapes fail, at the offsets of
// the rules: an hour before the last value, and 15 minutes before it.
func steady(value int) string {
	return fmt.Sprintf("%[1]d+0x11 stale %[1]d+0x7 stale %[1]d+0x2", value)
}

// healthy contains metrics without problems, in the notation of promtool: initial value, increment
// and number of further values. The values are five minutes apart.
var healthy = map[string]string{
	`coredump_nodehandler_capturing`:                                                "1+0x24",
	`coredump_nodehandler_file_mode`:                                                "0+0x24",
	`coredump_nodehandler_capturing{instance="file"}`:                               "0+0x24",
	`coredump_nodehandler_file_mode{instance="file"}`:                               "1+0x24",
	`coredump_nodehandler_capturing{instance="third"}`:                              "1+0x24",
	`coredump_nodehandler_file_mode{instance="third"}`:                              "0+0x24",
	`coredump_nodehandler_crashes_total{namespace="shop",workload="daemonset/a"}`:   "0+1x24",
	`coredump_nodehandler_crashes_total{namespace="shop",workload="daemonset/b"}`:   "0+1x24",
	`coredump_nodehandler_crashes_total{namespace="shop",workload="deployment/c"}`:  "0+1x24",
	`coredump_nodehandler_crashes_total{namespace="_unknown",workload="_unknown"}`:  "_x23 1+0x0",
	`coredump_nodehandler_host_drift_total{setting="core_pattern"}`:                 "0+0x20 1+0x3",
	`coredump_nodehandler_component_failures_total{component="spool"}`:              "0+0x22 1+0x1",
	`coredump_nodehandler_captures_total{mode="pipe",result="failed"}`:              steady(4),
	`coredump_nodehandler_suppressed_total{namespace="_unknown",reason="no-space"}`: steady(4),
	`coredump_nodehandler_truncated_total{namespace="_unknown",reason="no-space"}`:  steady(4),
	`coredump_nodehandler_suppressed_total{namespace="shop",reason="rate-limit"}`:   "0+0x20 50+0x3",
	`coredump_nodehandler_suppressed_total{namespace="bank",reason="repeated"}`:     steady(500),
	`coredump_nodehandler_set_aside_total{reason="not-a-core"}`:                     steady(4),
	`coredump_nodehandler_captured_total{namespace="_unknown"}`:                     steady(4),
	`coredump_nodehandler_crash_records_total{result="lost"}`:                       steady(4),
	`coredump_nodehandler_crash_records_total{result="stored"}`:                     "0+1x24",
	`coredump_nodehandler_spool_bytes`:                                              "5+0x24",
	`coredump_nodehandler_spool_free_bytes`:                                         "10+0x24",
	`coredump_nodehandler_store_reachable`:                                          "1+0x22 0+0x1",
	`coredump_nodehandler_failures_total{reason="denied"}`:                          "0+0x22 1+0x1",
	`coredump_nodehandler_failures_total{reason="shutdown"}`:                        "0+1x24",
	`coredump_nodehandler_runtime_missing`:                                          "0+0x23 1+0x0",
	`coredump_nodehandler_oldest_waiting_seconds`:                                   "3000+0x24",
	`coredump_apiserver_store_requests_total{operation="open",result="error"}`:      "0+0x23 1+0x0",
	`coredump_apiserver_store_requests_total{operation="open",result="not_found"}`:  "0+1x24",
	`coredump_apiserver_corrupt_objects_total`:                                      steady(4),
	`coredump_apiserver_unreadable_records_total`:                                   steady(4),
	`aggregator_unavailable_apiservice{name="v1alpha1.coredump.example.io"}`:        "0+0x24",
	`kube_cronjob_status_last_successful_time{cronjob="coredump-gc"}`:               "0+300x24",
	`kube_cronjob_created{cronjob="coredump-gc"}`:                                   "-90000+0x24",

	`coredump_nodehandler_exits_total{namespace="shop",workload="deployment/f",reason="uncaught"}`: steady(4),
	`coredump_nodehandler_other_failures_total{namespace="shop",workload="job/g",reason="task"}`:   steady(4),
}

const exits = `coredump_nodehandler_exits_total{namespace="shop",workload="deployment/e",reason="uncaught"}`

const patternReplaced = `coredump_nodehandler_core_pattern_replaced{instance="file"}`

const expiry = `coredump_apiserver_certificate_expiration_timestamp_seconds`

// problems contains metrics that cause exactly one alert.
var problems = map[string]map[string]string{
	"CoredumpNotCapturing":          {`coredump_nodehandler_capturing`: "0+0x24"},
	"CoredumpRuntimeMissing":        {`coredump_nodehandler_runtime_missing`: "1+0x24"},
	"CoredumpKernelSettingsChanged": {`coredump_nodehandler_host_drift_total{setting="core_pattern"}`: "0+0x20 5+0x3"},
	"CoredumpComponentFailing":      {`coredump_nodehandler_component_failures_total{component="spool"}`: "0+5x24"},
	"CoredumpDumpsLost":             {`coredump_nodehandler_suppressed_total{namespace="new",reason="no-space"}`: "_x23 1+0x0"},
	"CoredumpRecordsLost":           {`coredump_nodehandler_crash_records_total{result="lost"}`: "4+0x22 5+0x1"},
	"CoredumpDiskNearlyFull":        {`coredump_nodehandler_spool_free_bytes`: "1+0x24"},
	"CoredumpQuarantineGrowing":     {`coredump_nodehandler_set_aside_total{reason="unidentified"}`: "0+1x24"},
	"CoredumpStoreUnreachable":      {`coredump_nodehandler_store_reachable`: "0+0x24"},
	"CoredumpUploadsFailing":        {`coredump_nodehandler_failures_total{reason="denied"}`: "0+5x24"},
	"CoredumpUploadsStuck":          {`coredump_nodehandler_oldest_waiting_seconds`: "0+300x24"},
	"CoredumpLimitExceeded":         {`coredump_nodehandler_suppressed_total{namespace="new",reason="repeated"}`: "_x23 101+0x0"},
	"CoredumpWorkloadCrashing":      {`coredump_nodehandler_crashes_total{instance="file",namespace="shop",workload="deployment/new"}`: "_x23 1+0x0"},
	"CoredumpSuspiciousNode":        {`coredump_nodehandler_crashes_total{namespace="bank",workload="deployment/d"}`: "0+1x24"},
	"CoredumpUnidentified":          {`coredump_nodehandler_captured_total{namespace="_unknown"}`: "4+0x22 5+0x1"},
	"CoredumpAPIUnavailable":        {`aggregator_unavailable_apiservice{name="v1alpha1.coredump.example.io"}`: "1+0x24"},
	"CoredumpCertificateExpiring":   {expiry: "1209600+0x24"}, // 14 days after the first value
	"CoredumpStoreRequestsFailing":  {`coredump_apiserver_store_requests_total{operation="open",result="error"}`: "0+5x24"},
	"CoredumpObjectsDamaged":        {`coredump_apiserver_corrupt_objects_total`: "4+0x22 5+0x1"},
	"CoredumpWorkloadExiting":       {exits: "_x23 1+0x0"},
	"CoredumpNotifyFailing":         {`coredump_notify_watching`: "0+0x24"},
	"CoredumpGCFailing":             {`kube_cronjob_status_last_successful_time{cronjob="coredump-gc"}`: "_x24"}, // never succeeded
}

type (
	ruleFile struct {
		Groups []struct {
			Rules []rule `json:"rules"`
		} `json:"groups"`
	}
	rule struct {
		Alert       string            `json:"alert"`
		Expr        string            `json:"expr"`
		Labels      map[string]string `json:"labels"`
		Annotations map[string]string `json:"annotations"`
	}
)

func alerts(t *testing.T) (all []rule) {
	t.Helper()
	data, err := os.ReadFile(rulesFile)
	if err != nil {
		t.Fatal(err)
	}
	var file ruleFile
	if err := yaml.Unmarshal(data, &file); err != nil {
		t.Fatal(err)
	}
	for _, g := range file.Groups {
		all = append(all, g.Rules...)
	}
	return slices.DeleteFunc(all, func(r rule) bool { return r.Alert == "" }) // recording rules
}

// promtool runs promtool and fails the test if it fails.
func promtool(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.Command(required.Promtool(t), args...).CombinedOutput(); err != nil {
		t.Errorf("promtool failed: %v\n%s", err, out)
	}
}

// object is a part of promtool's file with tests.
type object = map[string]any

// queryTest returns a test that expr has the values of want, by their labels, at the time at. The
// values of the metrics are five minutes apart.
func queryTest(name string, metrics map[string]string, expr, at string, want map[string]int) object {
	var series []object
	for name, values := range metrics {
		series = append(series, object{"series": name, "values": values})
	}
	samples := []object{}
	for labels, value := range want {
		samples = append(samples, object{"labels": labels, "value": value})
	}
	return object{"name": name, "interval": "5m", "input_series": series, "promql_expr_test": []object{
		{"expr": expr, "eval_time": at, "exp_samples": samples},
	}}
}

// checkQueries runs results of queryTest with the rules of the chart.
func checkQueries(t *testing.T, tests ...object) {
	t.Helper()
	rules, err := filepath.Abs(rulesFile)
	required.NoError(t, err)
	data, err := yaml.Marshal(object{"rule_files": []string{rules}, "evaluation_interval": "5m", "tests": tests})
	required.NoError(t, err)
	file := filepath.Join(t.TempDir(), "tests.yaml")
	required.NoError(t, os.WriteFile(file, data, 0o600))
	promtool(t, "test", "rules", file)
}

func TestEachAlertFiresOnlyForItsProblem(t *testing.T) {
	t.Parallel()
	test := func(alert string, problem map[string]string) object {
		metrics := maps.Clone(healthy)
		maps.Copy(metrics, problem)
		firing := map[string]int{}
		if alert != "" {
			firing[`{alertname="`+alert+`"}`] = 1
		}
		return queryTest(alert, metrics, `count by (alertname) (ALERTS{alertstate="firing"})`, "2h", firing)
	}
	promtool(t, "check", "rules", rulesFile)
	// The workload crashes all the time. A group is new if no node has counted it before.
	group := func(node string) string {
		return `coredump_nodehandler_group_crashes_total{namespace="shop",workload="deployment/c",group="c-1",instance="` + node + `"}`
	}
	tests := []object{
		test("", nil),
		// The other nodes lack this gauge, like those of earlier releases.
		test("", map[string]string{patternReplaced: "0+0x24"}),
		test("", map[string]string{patternReplaced: "0+0x23 1"}),
		test("CoredumpNotCapturing", map[string]string{patternReplaced: "1+0x24"}),
		// The certificate has 15 days left, has expired and ended the scrapes, or is renewed.
		test("", map[string]string{expiry: "1296000+0x24"}),
		test("CoredumpCertificateExpiring", map[string]string{expiry: "900+0x3"}),
		test("", map[string]string{expiry: "900+0x3", expiry + `{instance="new"}`: "_x20 1296000+0x4"}),
		// The last successful Job has expired, but the CronJob keeps its time.
		test("CoredumpGCFailing", map[string]string{`kube_cronjob_status_last_successful_time{cronjob="coredump-gc"}`: "-86400+0x24"}),
		test("CoredumpWorkloadExiting", map[string]string{strings.Replace(exits, "exits", "other_failures", 1): "_x23 1+0x0"}),
		test("", map[string]string{exits: "1+1x24"}),
		test("", map[string]string{exits: "_x23 1+0x0", `coredump_notify_watching`: "1+0x24"}),
		test("CoredumpNotifyFailing", map[string]string{`coredump_notify_failing_alertmanagers`: "1+0x24"}),
		test("CoredumpNotifyFailing", map[string]string{`coredump_notify_failing_namespaces`: "1+0x24"}),
		test("CoredumpNotifyFailing", map[string]string{`kube_deployment_status_replicas_available{deployment="coredump-notify"}`: "0+0x24"}),
		test("CoredumpWorkloadCrashing", map[string]string{group("first"): "_x23 1+0x0"}),
		test("", map[string]string{group("removed"): "1+0x3", group("first"): "_x23 1+0x0"}),
		// The workload crashes before and after a failed scrape, or only before it.
		test("", map[string]string{`coredump_nodehandler_crashes_total{namespace="shop",workload="daemonset/a"}`: "1+0x11 stale 1+0x9 2+0x1"}),
		test("", map[string]string{exits: "1+0x11 stale 1+0x9 2+0x1"}),
		test("", map[string]string{group("first"): "_x2 1+0x9 stale 1+0x11"}),
		test("CoredumpDumpsLost", map[string]string{`coredump_nodehandler_truncated_total{namespace="new",reason="slow-upload"}`: "_x23 1+0x0"}),
		// An alert stays while a scrape fails, because it would otherwise be sent twice.
		test("CoredumpDumpsLost", map[string]string{`coredump_nodehandler_suppressed_total{namespace="new",reason="no-space"}`: "_x23 1 stale"}),
	}
	for _, r := range alerts(t) {
		if len(problems[r.Alert]) == 0 {
			t.Errorf("no test for %s", r.Alert)
		}
		tests = append(tests, test(r.Alert, problems[r.Alert]))
	}
	checkQueries(t, tests...)
}

func TestFailedScrapeDoesNotRepeatTheCrashesOfEarlierDays(t *testing.T) {
	t.Parallel()
	crashes := map[string]string{`coredump_nodehandler_crashes_total{workload="deployment/a"}`: "4+0x11 stale 4+0x287"}
	checkQueries(t, queryTest("a day after the scrape", crashes, "coredump:crashes:increase1d", "25h", nil))
}

// Each node has a series with the labels _other, even without a crash.
func TestRuleForNewGroupsReadsNoWeeksOfNodesWithoutACrash(t *testing.T) {
	t.Parallel()
	rules, err := os.ReadFile(rulesFile)
	required.NoError(t, err)
	weeks := regexp.MustCompile(`last_over_time\([^()]*\[14d\][^()]*\)`).Find(rules)
	metrics := map[string]string{
		`coredump_nodehandler_group_crashes_total{instance="idle",namespace="_other",workload="_other",group="_other"}`:  "0x24",
		`coredump_nodehandler_group_crashes_total{instance="busy",namespace="shop",workload="deployment/a",group="a-1"}`: "1x24",
	}
	query := fmt.Sprintf("count by (instance) (%s)", weeks)
	checkQueries(t, queryTest("only the node with a crash", metrics, query, "2h", map[string]int{`{instance="busy"}`: 1}))
}

// In these tests, a CronJob fails in the same way in each run. Its node either stays, or is new and
// is removed ten minutes after the failure.
func TestRepeatedFailureAlertsOnceEvenOnNewNodes(t *testing.T) {
	t.Parallel()
	const hour = 12 // values
	var tests []object
	for _, tc := range []struct {
		alert   string
		metrics []string
	}{
		{"CoredumpWorkloadCrashing", []string{`crashes_total{`, `group_crashes_total{group="etl-1",`}},
		{"CoredumpWorkloadExiting", []string{`exits_total{reason="uncaught",`}},
		{"CoredumpWorkloadExiting", []string{`other_failures_total{reason="task",`}},
	} {
		for _, schedule := range []struct{ runs, interval, alerts int }{
			{7, 3*hour + 2, 1},
			{4, 8, 1},
			{2, 24 * hour, 1},
			{2, 26 * hour, 2},
		} {
			end := 3 + (schedule.runs-1)*schedule.interval + 2*hour
			staying := map[string]string{}
			changing := map[string]string{}
			for _, metric := range tc.metrics {
				series := "coredump_nodehandler_" + metric + `namespace="batch",workload="cronjob/etl",instance="%d"}`
				values := "_x3"
				for run := range schedule.runs {
					values += fmt.Sprintf(" %dx%d", run+1, schedule.interval-1)
					changing[fmt.Sprintf(series, run)] = fmt.Sprintf("_x%d 1 1 stale", 3+run*schedule.interval)
				}
				staying[fmt.Sprintf(series, 0)] = fmt.Sprintf("%s %dx%d", values, schedule.runs, 2*hour)
			}
			// The query counts how often the alert has begun to fire.
			firing := fmt.Sprintf(`ALERTS{alertname=%q,alertstate="firing"}`, tc.alert)
			query := fmt.Sprintf(`sum(count_over_time((%[1]s unless %[1]s offset 5m)[3d:5m]))`, firing)
			for nodes, metrics := range map[string]map[string]string{"one node": staying, "new nodes": changing} {
				name := fmt.Sprintf("%s every %d minutes on %s", tc.metrics[0], 5*schedule.interval, nodes)
				tests = append(tests, queryTest(name, metrics, query, fmt.Sprintf("%dm", 5*end), map[string]int{"{}": schedule.alerts}))
			}
		}
	}
	checkQueries(t, tests...)
}

func TestEachAlertHasASectionInTheRunbook(t *testing.T) {
	runbook, err := os.ReadFile("../docs/runbook.md")
	if err != nil {
		t.Fatal(err)
	}
	var sections, names []string
	for line := range strings.Lines(string(runbook)) {
		if name, ok := strings.CutPrefix(line, "## "); ok && strings.HasPrefix(name, "Coredump") {
			sections = append(sections, strings.TrimSpace(name))
		}
	}
	for _, r := range alerts(t) {
		names = append(names, r.Alert)
		if want := "docs/runbook.md#" + strings.ToLower(r.Alert); r.Annotations["runbook_url"] != want {
			t.Errorf("%s: runbook is %q, want %q", r.Alert, r.Annotations["runbook_url"], want)
		}
		if r.Annotations["summary"] == "" || r.Annotations["description"] == "" || !slices.Contains([]string{"critical", "warning", "info"}, r.Labels["severity"]) {
			t.Errorf("%s lacks a summary, a description or a valid severity", r.Alert)
		}
	}
	if !slices.Equal(sections, names) {
		t.Errorf("sections of the runbook: %v, want %v", sections, names)
	}
}
