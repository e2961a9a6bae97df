// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"k8s.io/cli-runtime/pkg/printers"
	"k8s.io/client-go/util/jsonpath"
)

// TabWriter aligns the cells of lines, which tabs separate. Later lines keep the widths.
type TabWriter interface {
	io.Writer
	Flush() error
}

// customColumns prints the format custom-columns of kubectl get.
type customColumns struct {
	headers []string
	paths   []*jsonpath.JSONPath
	table   TabWriter // nil before the first line
}

// parseColumns parses a list such as NAME:.metadata.name,NODE:{.spec.nodeName}. The braces and the
// first dot are optional.
func parseColumns(list string) (*customColumns, error) {
	c := &customColumns{}
	for column := range strings.SplitSeq(list, ",") {
		header, field, _ := strings.Cut(column, ":")
		field = strings.TrimPrefix(strings.TrimSuffix(strings.TrimPrefix(field, "{"), "}"), ".")
		if field == "" || strings.ContainsAny(field, "{}") {
			return nil, fmt.Errorf("column %q must have the form NAME:.metadata.name", column)
		}
		path := jsonpath.New(header).AllowMissingKeys(true)
		if err := path.Parse("{." + field + "}"); err != nil {
			return nil, fmt.Errorf("column %s: %w", header, err)
		}
		c.headers = append(c.headers, header)
		c.paths = append(c.paths, path)
	}
	return c, nil
}

// print writes a line for an object, or for each item of a list. Only the first call writes the
// headers, and all calls must have the same writer.
func (c *customColumns) print(w io.Writer, obj map[string]any, headers bool) error {
	if c.table == nil {
		c.table = printers.GetNewTabWriter(w)
		if headers {
			fmt.Fprintln(c.table, strings.Join(c.headers, "\t"))
		}
	}
	items, isList := obj["items"].([]any)
	if !isList {
		items = []any{obj}
	}
	for _, item := range items {
		cells := make([]string, len(c.paths))
		for i, path := range c.paths {
			results, err := path.FindResults(item)
			if err != nil {
				return fmt.Errorf("column %s: %w", c.headers[i], err)
			}
			var values []string
			for _, value := range slices.Concat(results...) {
				values = append(values, fmt.Sprint(value.Interface()))
			}
			cells[i] = cmp.Or(Line(strings.Join(values, ",")), "<none>")
		}
		fmt.Fprintln(c.table, strings.Join(cells, "\t"))
	}
	return c.table.Flush()
}
