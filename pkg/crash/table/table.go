// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package table builds the tables that "kubectl get" prints. To add a column, add it to columns.go.
package table

import (
	"math"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metatable "k8s.io/apimachinery/pkg/api/meta/table"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// The priorities of columns.
const (
	// Always means that kubectl always prints the column.
	Always = 0
	// Wide means that kubectl prints the column only with -o wide.
	Wide = 1
)

// Column is a column of a table of objects.
type Column[T runtime.Object] struct {
	Name        string
	Description string
	Priority    int32
	// Value returns the value for an object. The function cell converts it to text, so that
	// untrusted strings are safe for a terminal.
	Value func(obj T) any
}

// New returns the table of an object or a list. Each object is a row. Ages refer to now.
func New[T runtime.Object](obj, options runtime.Object, columns []Column[T], now time.Time) (*metav1.Table, error) {
	t := &metav1.Table{}
	if o, ok := options.(*metav1.TableOptions); !ok || !o.NoHeaders {
		for _, c := range columns {
			definition := metav1.TableColumnDefinition{
				Name: c.Name, Type: "string", Description: c.Description, Priority: c.Priority,
			}
			if c.Name == "Name" {
				definition.Format = "name"
			}
			t.ColumnDefinitions = append(t.ColumnDefinitions, definition)
		}
	}
	if m, err := meta.ListAccessor(obj); err == nil {
		t.ResourceVersion = m.GetResourceVersion()
		t.Continue = m.GetContinue()
		t.RemainingItemCount = m.GetRemainingItemCount()
	} else if m, err := meta.CommonAccessor(obj); err == nil {
		t.ResourceVersion = m.GetResourceVersion()
	}
	var err error
	t.Rows, err = metatable.MetaToTableRow(obj, func(obj runtime.Object, _ metav1.Object, _, _ string) ([]any, error) {
		cells := make([]any, len(columns))
		for i, c := range columns {
			cells[i] = cell(c.Value(obj.(T)), now)
		}
		return cells, nil
	})
	distinguishGroups(t, math.MaxInt)
	return t, err
}
