// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace/stacktest"
)

func TestStoredCrashesNameTheUsersFunctionOrNone(t *testing.T) {
	groups := map[string][]string{} // by sentence
	for _, r := range releasedCrashes(t) {
		c := r.Crash
		if stored := c.Status.Summary.Group; stored != nil && crash.GroupSignature(c) != stored.Signature {
			t.Errorf("%s has the group %s, want the stored one", r.Name, crash.GroupSignature(c))
		}
		crash.SetGroup(c)
		key := crash.Group(c)
		if second := r.Signatures[1]; key.Signature != second && !slices.Contains(key.EarlierSignatures, second) {
			t.Errorf("%s has the group %+v, want one that names %s of rule 2", r.Name, key, second)
		}
		if strings.HasPrefix(r.Name, "causes/") {
			sentence := text.Sentence(c.Spec.Process.SignalName, c.Status.Summary)
			groups[sentence] = append(groups[sentence], key.Signature)
		}
	}
	seen := map[string]bool{}
	for _, want := range []string{
		"SIGSEGV", // in a parked goroutine
		"abort in CreateCheckPoint > postgres+0x155327",
		"failed check in stock+0x7c70",
		"failed check in Stock::Reserve (stock.cc:11), called from operator() (stock.cc:27)",
		"java.lang.IllegalArgumentException in Probe.checkout (Probe.java:4), inside org.springframework",
		"java.lang.IllegalArgumentException in Probe.login (Probe.java:5), inside org.springframework",
		"psycopg2.OperationalError in orders (app.py:2), inside psycopg2",
		"psycopg2.OperationalError in users (app.py:3), inside psycopg2",
		"pydantic.error_wrappers.ValidationError in load_settings (api.py:11), inside pydantic",
	} {
		got := distinct(groups[want])
		if len(got) != 1 || seen[got[0]] {
			t.Fatalf("%q has the groups %q, want one of its own", want, got)
		}
		seen[got[0]] = true
	}
}

// The program has source lines, and the module has no names.
func TestLoadedModuleIsTheCauseAndNotItsDispatcher(t *testing.T) {
	built := stacktest.Compile(t, "tax.c", `static void rate(void) { *(volatile int *)0 = 1; }
static void rebate(void) { *(volatile int *)0 = 2; }
void (*hooks[])(void) = {rate, rebate};`, "-shared", "-fPIC", "-s")
	module := t.TempDir() + "/tax.so"
	stacktest.Run(t, "cp", built, module)
	host := stacktest.Compile(t, "host.c", `#include <dlfcn.h>
void run_hook(void (**hooks)(void), int i) { hooks[i](); }
int main(int argc, char **argv) { run_hook(dlsym(dlopen(argv[1], RTLD_NOW), "hooks"), argc - 2); }`, "-g")
	rate := recordOf(traced(t, host, module))
	rebate := recordOf(traced(t, host, module, "second"))
	want := regexp.MustCompile(`^null pointer in tax.so\+0x\w+, called from run_hook`)
	if got := rate.Status.Summary.Text; !want.MatchString(got) {
		t.Errorf("the text is %q, want %s", got, want)
	}
	if crash.GroupSignature(rate) == crash.GroupSignature(rebate) {
		t.Error("two functions of the module share a group")
	}
}
