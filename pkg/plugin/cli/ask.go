// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bufio"
	"context"
	"fmt"
	"strings"
)

// Ask prints a question, and reports whether the user answers y or yes. The end of the input means
// no. Call it only if App.Interactive is true, and only once, because it can read ahead.
func (a *App) Ask(ctx context.Context, question string) (bool, error) {
	if _, err := fmt.Fprint(a.Out, question+" [y/N] "); err != nil {
		return false, err
	}
	answer := make(chan string, 1)
	go func() { // a read from a terminal cannot be canceled
		line, _ := bufio.NewReader(a.In).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-ctx.Done():
		return false, ctx.Err()
	case word := <-answer:
		return word == "y" || word == "yes", nil
	}
}
