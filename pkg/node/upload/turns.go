// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import "k8s.io/utils/lru"

// turns orders the tasks that are due. The next one is the oldest task of the namespace that has
// had no turn for the longest time, so a backlog of one tenant does not delay another tenant. It
// implements workqueue.Queue, and relies on the lock of the work queue.
type turns struct {
	due    map[string][]*task // by namespace, oldest first
	length int
	// last contains the number of the last turn of each namespace, and taken the number of turns.
	last  *lru.Cache
	taken int
}

func newTurns() *turns { return &turns{due: map[string][]*task{}, last: lru.New(maxQueue)} }

// Touch does nothing, because a task keeps its position.
func (*turns) Touch(*task) {}

// Len returns the number of tasks.
func (q *turns) Len() int { return q.length }

// Push adds a task.
func (q *turns) Push(t *task) {
	q.due[t.namespace] = append(q.due[t.namespace], t)
	q.length++
}

// Pop removes the next task. The queue must not be empty.
func (q *turns) Pop() (next *task) {
	earliest := q.taken + 1
	for namespace, tasks := range q.due {
		value, _ := q.last.Get(namespace)
		if last, _ := value.(int); last < earliest {
			earliest = last
			next = tasks[0]
		}
	}
	q.due[next.namespace] = q.due[next.namespace][1:]
	if len(q.due[next.namespace]) == 0 {
		delete(q.due, next.namespace)
	}
	q.length--
	q.taken++
	q.last.Add(next.namespace, q.taken)
	return next
}
