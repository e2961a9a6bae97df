// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"go/ast"
	"go/types"
	"regexp"
	"strconv"
	"strings"
)

// metric is a row of the page.
type metric struct {
	name, kind, help string
	labels           []string
}

// constructor matches the functions of k8s.io/component-base/metrics, which begin with New, and
// those of pkg/node/metrics.
var constructor = regexp.MustCompile(`^metrics\.(New)?(Counter|Gauge|Histogram)(s|Vec)?$`)

// declared returns the metric that a node declares, if it is such a call with a literal name.
func declared(node ast.Node) (metric, bool) {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return metric{}, false
	}
	function := types.ExprString(call.Fun)
	match := constructor.FindStringSubmatch(function)
	var m metric
	var prefix string
	switch {
	case function == "gauge", function == "gaugeByRule": // of cmd/gc/app
		prefix = "coredump_gc_"
		m = metric{name: text(call.Args[0]), kind: "gauge", help: text(call.Args[2])}
		if function == "gaugeByRule" {
			m.labels = []string{"rule"}
		}
	case function == "writeGauge": // of pkg/plugin/commands/notify
		m = metric{name: text(call.Args[1]), kind: "gauge", help: text(call.Args[3])}
	case function == "metrics.NewDesc":
		m = metric{name: text(call.Args[0]), kind: "gauge", help: text(call.Args[1]), labels: labels(call.Args[2:])}
		if strings.HasSuffix(m.name, "_total") {
			m.kind = "counter"
		}
	case match == nil:
	case match[1] == "New":
		m = metric{name: field(call.Args[0], "Name"), kind: strings.ToLower(match[2]), help: field(call.Args[0], "Help"), labels: labels(call.Args[1:])}
	default:
		prefix = "coredump_nodehandler_"
		m = metric{name: text(call.Args[0]), kind: strings.ToLower(match[2]), help: text(call.Args[1]), labels: labels(call.Args[2:])}
	}
	if m.name == "" {
		return metric{}, false
	}
	m.name = prefix + m.name
	return m, true
}

// labels returns the names in arguments such as []string{"result"} and metrics.Label("result", …).
func labels(args []ast.Expr) (names []string) {
	for _, arg := range args {
		switch arg := arg.(type) {
		case *ast.CompositeLit:
			for _, name := range arg.Elts {
				names = append(names, text(name))
			}
		case *ast.CallExpr:
			if types.ExprString(arg.Fun) == "metrics.Label" {
				names = append(names, text(arg.Args[0]))
			}
		}
	}
	return names
}

// field returns the text of a field in the literal of a struct.
func field(literal ast.Expr, name string) string {
	for node := range ast.Preorder(literal) {
		if f, ok := node.(*ast.KeyValueExpr); ok && types.ExprString(f.Key) == name {
			return text(f.Value)
		}
	}
	return ""
}

// text returns the value of a sum of string literals, and "" for other expressions.
func text(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		value, _ := strconv.Unquote(e.Value)
		return value
	case *ast.BinaryExpr:
		if x, y := text(e.X), text(e.Y); x != "" && y != "" {
			return x + y
		}
	}
	return ""
}
