// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corpus

import (
	"fmt"
	"strings"
	"text/tabwriter"
)

// Row contains the grades of a cause.
type Row struct {
	Scenario, Cause        string
	Error, Function, Group string
	// Sentence is the first line about the crash with the worst grade.
	Sentence string
}

// Table contains the rows of causes.
type Table []Row

// String formats the rows and their totals.
func (t Table) String() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "SCENARIO\tCAUSE\tERROR\tFUNCTION\tGROUP\tSENTENCE")
	for _, r := range t {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", r.Scenario, r.Cause, r.Error, r.Function, r.Group, r.Sentence)
	}
	_ = w.Flush() // a Builder returns no errors
	return b.String() + "\n" + t.totals()
}

// totals counts each scenario with its worst cause.
func (t Table) totals() string {
	worst := map[string]string{}
	causes := map[string]int{}
	for _, r := range t {
		for _, g := range []string{r.Error, r.Function} {
			if isWorse(g, worst[r.Scenario]) {
				worst[r.Scenario] = g
			}
		}
		causes[r.Function]++
		for _, fault := range []string{merged, split} {
			causes[fault] += strings.Count(r.Group, fault)
		}
	}
	scenarios := map[string]int{}
	for _, g := range worst {
		scenarios[g]++
	}
	return fmt.Sprintf("The first line names the error and the function in %d of %d scenarios (model-labelled).\n"+
		"In %d more it is right, but a cause expects no function. %d have no record.\n"+
		"Of %d causes, %d blame a wrong function, %d name the right one only as a caller, %d are merged and %d split.\n",
		scenarios[right], len(worst), scenarios[unnamed], scenarios[missing],
		len(t), causes[wrong], causes[caller], causes[merged], causes[split])
}

// parseTable returns the rows of a formatted table.
func parseTable(text string) (t Table) {
	rows, _, _ := strings.Cut(text, "\n\n")
	_, rows, _ = strings.Cut(rows, "\n")
	for line := range strings.Lines(rows) {
		if f := strings.Fields(line); len(f) >= 5 {
			t = append(t, Row{Scenario: f[0], Cause: f[1], Error: f[2], Function: f[3], Group: f[4], Sentence: strings.Join(f[5:], " ")})
		}
	}
	return t
}
