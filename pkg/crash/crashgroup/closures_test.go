// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// goPanic is the panic of a Go program. Only its function is required.
type goPanic struct {
	function, file, err, container, image string
	line                                  int
	duringStop                            bool
}

// inheritPast reports for each panic whether its group has a past. The panics are 20 hours apart.
func inheritPast(panics ...goPanic) (known []bool) {
	var set Set
	var names []string
	for i, p := range panics {
		c := &v1alpha1.PodCrash{Spec: v1alpha1.CoreDumpSpec{
			PodName: "api", ContainerName: cmp.Or(p.container, "app"), Image: cmp.Or(p.image, fmt.Sprint("api:", i)),
		}}
		c.Name = fmt.Sprint("api.app.", i)
		c.Spec.Process.Time = metav1.NewTime(firstCrash.Add(time.Duration(i+1) * 20 * time.Hour))
		c.Spec.Process.Exit = &v1alpha1.ContainerExit{Code: 2, DuringStop: p.duringStop}
		crash.SetExit(c, &logtrace.Trace{Error: cmp.Or(p.err, "Go panic: nil pointer"), Frames: []stacktrace.Frame{
			{Function: p.function, File: cmp.Or(p.file, "/src/pool/worker.go"), Line: cmp.Or(p.line, 7), Language: stacktrace.Go},
		}})
		set.Add(idOf(c.Name), c)
		names = append(names, Name(c))
	}
	known = make([]bool, len(panics))
	for _, g := range Publish(set.Groups()) {
		known[slices.Index(names, g.Name)] = g.Status.FirstTime.Before(&g.Status.LastTime)
	}
	return known
}

// The first name of each pair has the form of Go 1.26, and the second that of Go 1.27.
func TestRenamedClosureIsNotNew(t *testing.T) {
	for former, name := range map[string]string{
		"main.main.newWorker.func7":           "main.newWorker.func1",
		"main.routes.(*server).cart.func2":    "main.(*server).cart.func1",
		"main.(*server).start.orders.func3":   "main.orders.func1",
		"main.main.func1.newWorker.2":         "main.newWorker.1",
		"main.main.NewWorker.func7":           "example.org/shop/pool.NewWorker.func1",
		"main.main.newWorker[...].func7":      "main.newWorker[...].func1",
		"main.main.newWorker.func7.gowrap1":   "main.newWorker.func1.gowrap1",
		"main.main.newWorker.deferwrap2":      "main.newWorker.deferwrap1",
		"main.main.newWorker.func7-range1":    "main.newWorker.func1-range1",
		"main.main.sum-range1":                "main.sum-range1",
		"example.org/a.Run.serve.count.func4": "example.org/a.count.func1",
	} {
		if known := inheritPast(goPanic{function: former}, goPanic{function: name, file: "/build/pool/worker.go", line: 9}); !known[1] {
			t.Errorf("%s is new after %s, want that it shares the past", name, former)
		}
	}
}

func TestOtherClosureIsNew(t *testing.T) {
	const former, name = "main.main.newWorker.func7", "main.newWorker.func1"
	for what, pair := range map[string][2]goPanic{
		"same function":     {{function: "main.newWorker.func2"}, {function: name}},
		"method":            {{function: "main.(*depot).count.func1"}, {function: "main.count.func1"}},
		"no closure":        {{function: "main.load.registry.functions"}, {function: "main.registry.funcName"}},
		"end of a name":     {{function: "main.main.renewWorker.func7"}, {function: name}},
		"other function":    {{function: "main.main.newPool.func7"}, {function: name}},
		"other file":        {{function: former}, {function: name, file: "/src/pool/pool.go"}},
		"other package":     {{function: former}, {function: "example.org/admin.newWorker.func1", file: "/src/admin/worker.go"}},
		"method of a value": {{function: "main.depot.count.func1", image: "api:1"}, {function: "main.count.func1", image: "api:1"}},
		"other error":       {{function: former}, {function: name, err: "Go panic: index out of range"}},
		"other program":     {{function: former}, {function: name, container: "sidecar"}},
		"known in stops":    {{function: former, duringStop: true}, {function: name}},
	} {
		if known := inheritPast(pair[:]...); known[1] {
			t.Errorf("%s: %+v shares the past of %+v, want a new group", what, pair[1], pair[0])
		}
	}
}

func TestFormerNameOfAClosureHasOneHeir(t *testing.T) {
	known := inheritPast(
		goPanic{function: "main.main.newWorker.func7"},
		goPanic{function: "main.newWorker.func3", duringStop: true},
		goPanic{function: "main.newWorker.func2"},
		goPanic{function: "main.newWorker.func1"},
	)
	if want := []bool{false, false, true, false}; !slices.Equal(known, want) {
		t.Errorf("the groups have a past: %v, want %v", known, want)
	}
}

func TestClosuresOfOneFunctionInheritByTheirLines(t *testing.T) {
	known := inheritPast(
		goPanic{function: "main.main.two.func13", line: 4},
		goPanic{function: "main.main.two.func16", line: 5},
		goPanic{function: "main.two.func3", line: 6},
		goPanic{function: "main.two.func1", line: 4},
		goPanic{function: "main.two.func2", line: 5, file: "/build/worker.go"},
	)
	if want := []bool{false, false, false, true, true}; !slices.Equal(known, want) {
		t.Errorf("the groups have a past: %v, want %v", known, want)
	}
}
