// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"time"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/spool"
)

// decide returns the decision about the dump, and acquires a slot if it is kept.
//
// Only the node handler knows the namespaces, and shares the captures among them. Its decision
// therefore also applies without a free slot: the dropped repeats of another tenant keep their
// slots while they wait for the disk. Without its response, the slots alone limit the captures.
func (c *invocation) decide(session *capture.Session) capture.Decision {
	decision := c.ask(session)
	if decision.Action != capture.Keep {
		return decision
	}
	release, free, err := c.entry.CaptureSlot(c.config.MaxConcurrent)
	if free {
		c.release = release
	} else if err == nil && session.NodeHandler == nil {
		return capture.Decision{Action: capture.Drop, Reason: spool.ReasonConcurrency}
	}
	return decision
}

// ask requests the decision of the node handler. Without a response, the dump is kept.
func (c *invocation) ask(session *capture.Session) capture.Decision {
	request := &ipc.Request{Entry: c.entry.Name(), Meta: *c.meta}
	if c.process != nil {
		request.Root = c.process.Root()
	}
	decision, conn, err := c.send(c.spool, request)
	c.conn = conn
	if err != nil {
		return capture.Decision{Action: capture.Keep}
	}
	session.NodeHandler = nodeHandler{conn}
	return *decision
}

// send sends a request, and waits for the decision. The process is held meanwhile, and counts for
// core_pipe_limit. A long wait therefore needs a slot, so that the kernel does not drop the crashes
// of other pods. The slot comes first, because the request says how long corepipe waits.
func (c *invocation) send(s *spool.Spool, request *ipc.Request) (*capture.Decision, *ipc.Conn, error) {
	wait := c.config.AnswerTimeout
	if release, free, _ := s.AnswerSlot(request.Entry, c.config.AnswerSlots); free {
		defer release()
	} else { // also after an error, such as a full disk
		wait = min(wait, capture.ShortAnswerTimeout)
	}
	return ipc.Ask(s.SocketPath(), request, time.Duration(wait))
}

// nodeHandler implements capture.NodeHandler.
type nodeHandler struct{ *ipc.Conn }

func (n nodeHandler) Opened(files []corestack.File) {
	if err := n.SendFiles(files); err != nil && !n.Lost() {
		logError(err)
	}
}
