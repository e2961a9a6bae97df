// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const day = 24 * time.Hour

// cronJob imitates the metrics of kube-state-metrics for gc. Times count from its creation.
type cronJob struct {
	// period is the time between runs, and takes the duration of a run.
	period, takes time.Duration
	weekdays      bool
	// From the time broken on, runs fail, or do not start. A suspended CronJob has no next run.
	broken                  time.Duration
	fails, stops, suspended bool
	// twoMetrics leaves only the times of the creation and of the last success.
	twoMetrics bool
}

// metrics returns the values for queryTest until the time end.
func (c cronJob) metrics(end time.Duration) map[string]string {
	const missing = -1
	values := map[string]string{}
	next, scheduled, succeeded := c.period-30*time.Minute, time.Duration(missing), time.Duration(missing)
	for now := time.Duration(0); now <= end; now += 5 * time.Minute {
		if now >= next && !(c.stops && now > c.broken) {
			scheduled = next
			for next += c.period; c.weekdays && next/day%7 >= 5; {
				next += c.period
			}
		}
		if scheduled != missing && now >= scheduled+c.takes && !(c.fails && scheduled > c.broken) {
			succeeded = scheduled + c.takes
		}
		all := map[string]time.Duration{"created": 0, "status_last_successful_time": succeeded}
		if !c.twoMetrics {
			all["status_last_schedule_time"], all["next_schedule_time"] = scheduled, next
		}
		if c.suspended && now > c.broken {
			all["next_schedule_time"] = missing
		}
		for name, value := range all {
			text := fmt.Sprint(int(value.Seconds()), " ")
			if value == missing {
				text = "stale "
			}
			values["kube_cronjob_"+name+`{cronjob="coredump-gc"}`] += text
		}
	}
	for name, text := range values {
		values[name] = strings.TrimSpace(text)
	}
	return values
}

func TestAlertForGCFitsAnySchedule(t *testing.T) {
	t.Parallel()
	const hour, short, never = time.Hour, 10 * time.Minute, -1
	var tests []object
	for name, c := range map[string]struct {
		cronJob
		// The alert is silent until the first time. It then fires from the second time on.
		silent, fires time.Duration
	}{
		"hourly":                 {cronJob{period: hour, takes: short}, day, never},
		"daily":                  {cronJob{period: day, takes: short}, 3 * day, never},
		"daily, with long runs":  {cronJob{period: day, takes: 55 * time.Minute}, 3 * day, never},
		"on weekdays":            {cronJob{period: day, takes: short, weekdays: true}, 9 * day, never},
		"hourly, fails":          {cronJob{period: hour, takes: short, broken: day, fails: true}, day + 4*hour, day + 7*hour},
		"daily, fails":           {cronJob{period: day, takes: short, broken: day, fails: true}, 2 * day, 2*day + 2*hour},
		"has never succeeded":    {cronJob{period: hour, takes: short, fails: true}, 4 * hour, 8 * hour},
		"no Job starts any more": {cronJob{period: hour, takes: short, broken: day, stops: true}, day + 4*hour, day + 7*hour},
		"suspended":              {cronJob{period: hour, takes: short, broken: day, stops: true, suspended: true}, day + hour, day + 7*hour},
		"only two metrics":       {cronJob{period: hour, takes: short, broken: day, fails: true, twoMetrics: true}, day + 4*hour, day + 7*hour},
	} {
		const firing = `sum(count_over_time(ALERTS{alertname="CoredumpGCFailing",alertstate="firing"}[%s]))`
		minutes := func(d time.Duration) string { return fmt.Sprint(int(d.Minutes()), "m") }
		tests = append(tests, queryTest(name+" is silent", c.metrics(c.silent), fmt.Sprintf(firing, minutes(c.silent)), minutes(c.silent), nil))
		if c.fires != never {
			// Each evaluation of the next day counts. The range excludes that of its beginning.
			end, want := c.fires+day, map[string]int{"{}": int(day / (5 * time.Minute))}
			tests = append(tests, queryTest(name+" fires", c.metrics(end), fmt.Sprintf(firing, minutes(day-time.Minute)), minutes(end), want))
		}
	}
	checkQueries(t, tests...)
}
