// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package browser

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"example.io/coredump/test/required"
)

// Tab is a page that stays open, for tests with keys and with the history. It speaks the DevTools
// protocol (https://chromedevtools.github.io/devtools-protocol) over two pipes.
type Tab struct {
	t        testing.TB
	requests *os.File
	replies  *bufio.Reader
	session  string
	lastID   int
}

// OpenTab opens a page until the end of the test. Like all methods that lead to a page, it returns
// when that is loaded.
func OpenTab(t testing.TB, address string) *Tab {
	t.Helper()
	cmd := command(context.WithoutCancel(t.Context()), t, "--remote-debugging-pipe", "about:blank")
	in, requests, err := os.Pipe()
	required.NoError(t, err)
	replies, out, err := os.Pipe()
	required.NoError(t, err)
	cmd.ExtraFiles = []*os.File{in, out}
	required.NoError(t, errors.Join(cmd.Start(), in.Close(), out.Close()))
	t.Cleanup(func() {
		_ = requests.Close() // ends Chromium
		_ = cmd.Wait()
		_ = replies.Close()
	})
	tab := &Tab{t: t, requests: requests, replies: bufio.NewReader(replies)}
	var created struct{ TargetID, SessionID string }
	required.NoError(t, tab.call("Target.createTarget", params{"url": "about:blank"}, &created))
	target := params{"targetId": created.TargetID, "flatten": true}
	required.NoError(t, tab.call("Target.attachToTarget", target, &created))
	tab.session = created.SessionID
	tab.leave(func() { required.NoError(t, tab.call("Page.navigate", params{"url": address}, nil)) })
	return tab
}

// Text returns the visible text of the page.
func (tab *Tab) Text() string { return tab.Eval("document.body.innerText") }

// Eval returns the value of an expression of JavaScript as a string.
func (tab *Tab) Eval(expression string) string {
	tab.t.Helper()
	value, err := tab.eval(expression)
	required.NoError(tab.t, err)
	return value
}

// Type presses a key for each character.
func (tab *Tab) Type(text string) {
	tab.t.Helper()
	for _, r := range text {
		key := params{"type": "keyDown", "key": string(r), "text": string(r)}
		required.NoError(tab.t, tab.call("Input.dispatchKeyEvent", key, nil))
	}
}

// Submit presses Enter in a form.
func (tab *Tab) Submit() { tab.leave(func() { tab.Type("\r") }) }

// Click follows the first link with a label.
func (tab *Tab) Click(label string) {
	tab.leave(func() { tab.Eval(fmt.Sprintf("[...document.links].find(a => a.textContent === %q).click()", label)) })
}

// Back returns to the previous page.
func (tab *Tab) Back() { tab.leave(func() { tab.Eval("setTimeout(() => history.back())") }) }

// Reload requests the page again.
func (tab *Tab) Reload() { tab.leave(func() { tab.Eval("setTimeout(() => location.reload())") }) }

// leave calls a function, and waits until another page is loaded. The browser can have kept that
// page from an earlier visit, so each visit has its own mark.
func (tab *Tab) leave(action func()) {
	tab.t.Helper()
	visit := tab.Eval(fmt.Sprint("window.visit = ", tab.lastID))
	action()
	loaded := func(context.Context) (bool, error) {
		// Requests fail while the browser replaces the page.
		value, _ := tab.eval("window.visit !== " + visit + " && document.readyState === 'complete'")
		return value == "true", nil
	}
	err := wait.PollUntilContextTimeout(tab.t.Context(), 20*time.Millisecond, 2*time.Minute, true, loaded)
	required.NoError(tab.t, err)
}

func (tab *Tab) eval(expression string) (string, error) {
	var reply struct {
		Result           struct{ Value, Description string }
		ExceptionDetails any
	}
	err := tab.call("Runtime.evaluate", params{"expression": "String(" + expression + ")", "userGesture": true}, &reply)
	if err == nil && reply.ExceptionDetails != nil {
		err = fmt.Errorf("%s: %s", expression, reply.Result.Description)
	}
	return reply.Result.Value, err
}

type params map[string]any

// call sends a request, and decodes its result unless result is nil. It skips events.
func (tab *Tab) call(method string, p params, result any) error {
	tab.lastID++
	request := params{"id": tab.lastID, "method": method, "params": p}
	if tab.session != "" {
		request["sessionId"] = tab.session
	}
	data, err := json.Marshal(request)
	if err == nil {
		_, err = tab.requests.Write(append(data, 0))
	}
	for err == nil {
		if data, err = tab.replies.ReadBytes(0); err != nil {
			break
		}
		var reply struct {
			ID     int
			Result json.RawMessage
			Error  struct{ Message string }
		}
		switch err = json.Unmarshal(data[:len(data)-1], &reply); {
		case err != nil, reply.ID != tab.lastID:
		case reply.Error.Message != "":
			err = errors.New(reply.Error.Message)
		case result == nil:
			return nil
		default:
			return json.Unmarshal(reply.Result, result)
		}
	}
	return fmt.Errorf("%s: %w", method, err)
}
