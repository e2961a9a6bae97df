// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/process"
	"example.io/coredump/pkg/node/capture/snapshot"
	"example.io/coredump/pkg/stacktrace"
)

//go:embed pythonheap.py
var pythonProgram string

// pythonHeaps measures the search for the variable in a Python process of 1 GiB. With a dict, the
// search ends early. With a linked list, it runs until its limit. The time until the answer must
// suffice for a program that takes 20 seconds from 75% of its limit to the kill.
var pythonHeaps = benchmark{
	results: []result{
		{name: "python_heap_dict_cpu_ms", Unit: "ms", most: 1000},
		{name: "python_heap_chain_cpu_ms", Unit: "ms", most: 1000},
		{name: "python_heap_answer_ms", Unit: "ms", most: 5000},
		{name: "python_heap_stops", Unit: "stops", most: 0.5}, // none; 0 would mean no limit
	},
	runs: 3,
	measure: func(ctx context.Context, b *bench) (values, error) {
		v := values{}
		return v, errors.Join(b.readPythonHeap(ctx, "dict", v), b.readPythonHeap(ctx, "chain", v))
	},
}

// readPythonHeap reads pythonheap.py once, and adds the results to v.
func (b *bench) readPythonHeap(ctx context.Context, shape string, v values) error {
	cmd := exec.CommandContext(ctx, "/usr/bin/python3", "-c", pythonProgram, shape)
	in, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	if err := errors.Join(err1, err2, cmd.Start()); err != nil {
		return err
	}
	defer func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }()
	var stops float64
	if _, err := fmt.Fscan(out, &stops); err != nil {
		return fmt.Errorf("wait for the Python program: %w", err)
	}
	p, err := process.OpenRunning(cmd.Process.Pid)
	if err != nil {
		return err
	}
	defer p.Close()
	start := time.Now()
	before := familyCPU()
	answer, err := snapshot.ReadHeap(ctx, p, func(ctx context.Context, s corestack.Source) ([]byte, error) {
		return corestack.Run(ctx, filepath.Join(b.bin, "corestack"), s, func() {})
	})
	v["python_heap_"+shape+"_cpu_ms"] = float64((familyCPU() - before).Milliseconds())
	v["python_heap_answer_ms"] = max(v["python_heap_answer_ms"], float64(time.Since(start).Milliseconds()))
	var heap stacktrace.Heap
	if err := errors.Join(err, json.Unmarshal(answer, &heap), in.Close()); err != nil {
		return err
	}
	if heap.Python == nil || len(heap.Python.Variables) == 0 || heap.Python.Variables[0].Name != "__main__.HELD" {
		return fmt.Errorf("the answer does not name __main__.HELD: %s", answer)
	}
	progress("%+v", *heap.Python)
	_, err = fmt.Fscan(out, &stops)
	v["python_heap_stops"] += stops
	return err
}

// familyCPU returns the CPU time of this process, and of its children that have ended.
func familyCPU() (sum time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var u syscall.Rusage
		_ = syscall.Getrusage(who, &u) // fails only for invalid arguments
		sum += time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	return sum
}
