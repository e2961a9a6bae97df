// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/text"
)

// podCrash returns a crash of /app/server with a stack in the format of parse.
func podCrash(t *testing.T, stack string) *v1alpha1.PodCrash {
	t.Helper()
	c := &v1alpha1.PodCrash{}
	c.Spec.Process.Executable = "/app/server"
	c.Spec.Process.SignalName = "SIGSEGV"
	c.Status.Summary = &v1alpha1.CrashSummary{Frames: parse(t, stack), Code: "address not mapped", Address: "0x8"}
	return c
}

const overflow = "parse_list@server:/src/a.c parse_item@server:/src/a.c parse_list@server:/src/a.c parse_item@server:/src/a.c main@server:/src/a.c"

func TestGroupSignatureIdentifiesBug(t *testing.T) {
	for name, c := range map[string]struct {
		same bool
		a, b string
	}{
		"new caller":                 {true, "total@server:/src/a.c main@server:/src/a.c", "total@server:/src/a.c pay@server:/src/b.c main@server:/src/a.c"},
		"other function":             {false, "total@server:/src/a.c main@server:/src/a.c", "price@server:/src/a.c main@server:/src/a.c"},
		"other file":                 {false, "init@server:/src/a.c main@server:/src/a.c", "init@server:/src/b.c main@server:/src/a.c"},
		"other build path":           {true, "init@server:/src/a.c main@server:/src/a.c", "init@server:/build/a.c main@server:/build/a.c"},
		"library without names":      {true, "strlen@libc load@server:/src/a.c", "@libc load@server:/src/a.c"},
		"same library function":      {false, "strlen@libc load@server:/src/a.c", "strlen@libc save@server:/src/a.c"},
		"helper":                     {false, "get@server:/src/a.c load@server:/src/a.c", "get@server:/src/a.c save@server:/src/a.c"},
		"caller of a dependency":     {false, "put@server:/src/vendor/log.c load@server:/src/a.c", "put@server:/src/vendor/log.c save@server:/src/a.c"},
		"other function of it":       {false, "put@server:/src/vendor/log.c load@server:/src/a.c", "drop@server:/src/vendor/log.c load@server:/src/a.c"},
		"new caller in a dependency": {true, "put@server:log@v1.2.3/log.go main.load@server:app/a.go", "put@server:log@v1.3.0/log.go write@server:log@v1.3.0/log.go main.load@server:app/a.go"},
		"only dependencies":          {false, "put@server:log@v1.2.3/log.go", "drop@server:log@v1.2.3/log.go"},
		"inlined helper":             {true, "Config::get@server load@server main@server", "load@server main@server"},
		"only helpers":               {false, "get@server:/src/a.c", "at@server:/src/a.c"},
		"part of a function":         {true, "load.part.0@server main@server", "load.constprop.1.cold@server main@server"},
		"template":                   {true, "Stack<int>::pop@server:/src/a.cc", "Stack<std::function<void()->int>>::pop@server:/src/a.cc"},
		"shortened template":         {false, "Stack<int...@server:/src/a.cc", "Stack<long...@server:/src/a.cc"},
		"functor":                    {false, "Pay::operator()@server:/src/a.cc main@server:/src/a.cc", "Refund::operator()@server:/src/a.cc main@server:/src/a.cc"},
		"C++ lambda":                 {true, "load()::{lambda(int)#1}::operator()@server load@server", "load()::{lambda(int)#2}::operator()@server load@server"},
		"lambda without names":       {false, "operator()@server:/src/a.cc load@server:/src/a.cc", "operator()@server:/src/a.cc save@server:/src/a.cc"},
		"Rust closure":               {true, "shop::load::{closure#0}@server shop::load@server", "shop::load::{{closure}}@server shop::load@server"},
		"Rust traits":                {false, "<shop::Cart as core::fmt::Display>::fmt@server:/src/a.rs", "<shop::Mail as core::fmt::Display>::fmt@server:/src/a.rs"},
		"Go closure":                 {true, "main.(*cart).total.func1@server:/src/a.go main.(*cart).total@server:/src/a.go", "main.pay.(*cart).total.func2@server:/src/a.go main.(*cart).total@server:/src/a.go"},
		"Go handlers":                {false, "main.main.func1@server:/src/a.go main.serve@server:/src/a.go", "main.main.func2@server:/src/a.go main.serve@server:/src/a.go"},
		"Go methods":                 {false, "example.io/shop.(*cart).save@server:/src/a.go", "example.io/shop.(*mail).save@server:/src/a.go"},
		"generic Go helper":          {false, "main.must[...]@server:/src/a.go main.load@server:/src/a.go", "main.must[...]@server:/src/a.go main.save@server:/src/a.go"},
		"generic Go methods":         {false, "main.(*store[...]).put@server:/src/a.go", "main.(*store[...]).drop@server:/src/a.go"},
		"inlined Go function":        {true, "main.load.func1@server:/src/a.go main.load@server:/src/a.go", "main.main.load.func3@server:/src/a.go main.load@server:/src/a.go"},
		"Go loop":                    {true, "main.load-range1@server:/src/a.go main.each@server:/src/a.go", "main.load@server:/src/a.go main.main@server:/src/a.go"},
		"goroutines":                 {false, "main.main.func1@server:/src/a.go main.main.gowrap1@server:/src/a.go", "main.main.func2@server:/src/a.go main.main.gowrap2@server:/src/a.go"},
		"repeated panics":            {false, "main.log.func1@server:/src/a.go runtime.gopanic@server:runtime/panic.go main.load@server:/src/a.go", "main.log.func1@server:/src/a.go runtime.gopanic@server:runtime/panic.go main.save@server:/src/a.go"},
		"gcc lambda in a thread":     {false, "operator()@server:/src/a.cc std::invoke<load()::<lambda()>>@server:/usr/include/c++/12/thread", "operator()@server:/src/a.cc std::invoke<save()::<lambda()>>@server:/usr/include/c++/12/thread"},
		"other line of a gcc lambda": {true, "operator()@server:/src/a.cc std::invoke<load()::<lambda()>>@server:/usr/include/c++/12/thread", "operator()@server:/src/b.cc std::invoke<load()::<lambda()>>@server:/usr/include/c++/12/thread"},
		"clang lambda":               {true, "load()::$_0::operator()@server:/src/a.cc", "load()::$_1::operator()@server:/src/a.cc"},
		"Python lambda":              {false, "<lambda>@:/app/a.py load@:/app/a.py", "<lambda>@:/app/a.py save@:/app/a.py"},
		"Python 3.12":                {true, "load.<locals>.<listcomp>@:/app/a.py load@:/app/a.py", "load@:/app/a.py"},
		"methods of JavaScript":      {false, "check@:/app/cart.js serve@:/app/a.js", "check@:/app/mail.js serve@:/app/a.js"},
		"JavaScript function":        {true, "<anonymous>@:/app/a.js load@:/app/a.js", "load@:/app/a.js"},
		"handlers in JavaScript":     {false, "<anonymous>@:/app/a.js handle@:/app/node_modules/express.js", "<anonymous>@:/app/b.js handle@:/app/node_modules/express.js"},
	} {
		a := podCrash(t, c.a)
		b := podCrash(t, c.b)
		if NamesBug(SummaryCause(a.Status.Summary)) == (name == "handlers in JavaScript") { // they have no names
			t.Errorf("%s: names the bug: %t", name, name == "handlers in JavaScript")
		}
		if got := GroupSignature(a) == GroupSignature(b); got != c.same {
			t.Errorf("%s: the same group: %t; %q and %q", name, got, c.a, c.b)
		}
	}
}

// Any function of an endless recursion can be the innermost one.
func TestStackOverflowHasOneGroup(t *testing.T) {
	list := podCrash(t, overflow)
	item := podCrash(t, strings.TrimPrefix(overflow, "parse_list@server:/src/a.c "))
	if GroupSignature(list) == GroupSignature(item) {
		t.Error("different functions of a short stack have the same group")
	}
	for _, c := range []*v1alpha1.PodCrash{list, item} {
		c.Status.Summary.Frames[2].Omitted = 50000
	}
	if GroupSignature(list) != GroupSignature(item) {
		t.Errorf("groups of %q and %q", text.CrashedIn(list.Status.Summary), text.CrashedIn(item.Status.Summary))
	}
}

// Stored groups contain these signatures. Do not change them.
func TestGroupSignatureWithoutNamesNeverChanges(t *testing.T) {
	stripped := podCrash(t, "@libc @server @server main@server")
	for i := range stripped.Status.Summary.Frames {
		stripped.Status.Summary.Frames[i].BuildID = id
	}
	withoutBuildID := podCrash(t, "@libc @server @server main@server")
	withoutBuildID.Spec.ImageID = "registry.example.io/shop@sha256:93ac61ec"
	aborted := podCrash(t, "@libc @server @server main@server")
	aborted.Status.Summary.Code = "sent by tkill"
	aborted.Status.Summary.Address = ""
	withoutSummary := podCrash(t, "")
	withoutSummary.Status.Summary = nil
	for _, c := range []struct {
		name  string
		crash *v1alpha1.PodCrash
		want  string
	}{
		{"stripped", stripped, "d354b4f09921ccd5"},
		{"without build ID", withoutBuildID, "89c4880d0365133f"},
		{"aborted", aborted, "701d26f15c25f64e"},
		{"only libraries", podCrash(t, "strlen@libc start_thread@libc"), "94f565e8b46f9366"},
		{"without frames", podCrash(t, ""), "229b795df50d8d67"},
		{"without summary", withoutSummary, "229b795df50d8d67"},
	} {
		if got := GroupSignature(c.crash); got != c.want {
			t.Errorf("%s: %q, must be %q", c.name, got, c.want)
		}
		if s := c.crash.Status.Summary; s != nil && NamesBug(SummaryCause(s)) {
			t.Errorf("%s: has a name", c.name)
		}
	}
}
