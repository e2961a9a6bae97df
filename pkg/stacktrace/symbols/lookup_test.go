// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package symbols

import (
	"path/filepath"
	"slices"
	"testing"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
)

func TestLookupReturnsInlinedCallsAndFunctionsWithoutDebugInformation(t *testing.T) {
	m := stacktest.Module(t, stacktest.Compile(t, "program.cc", `
namespace shop {
volatile int *total;
inline int add(int x) { return *total + x; }
int checkout(int x) { return add(x) * 2; }
}
asm(".type _ZN4shop4sellEi, @function; _ZN4shop4sellEi: nop; nop; .size _ZN4shop4sellEi, 2");
int main(int argc, char **argv) { return shop::checkout(argc); }
`, "-O2", "-g"))
	at, err := Values(m, "_ZN4shop8checkoutEi", "_ZN4shop4sellEi")
	if err != nil || len(at) != 2 {
		t.Fatalf("got %v, %v", at, err)
	}
	// The second instruction of checkout reads the total, after the one that loads its address.
	const load = 7
	inlined := at["_ZN4shop8checkoutEi"] + load
	plain := at["_ZN4shop4sellEi"] + 1
	frames := Lookup(m, []uint64{inlined, plain, 0, inlined})
	if len(frames) != 4 || len(frames[1]) != 1 || len(frames[2]) != 0 || !slices.Equal(frames[0], frames[3]) {
		t.Fatalf("got %+v", frames)
	}
	for i := range frames[0] {
		frames[0][i].File = filepath.Base(frames[0][i].File)
	}
	if want := []stacktrace.Frame{
		{Function: "shop::add", File: "program.cc", Line: 4, Inlined: true, Language: stacktrace.CPlusPlus},
		{Function: "shop::checkout", File: "program.cc", Line: 5, Language: stacktrace.CPlusPlus},
	}; !slices.Equal(frames[0], want) {
		t.Errorf("got %+v, want %+v", frames[0], want)
	}
	if frames[1][0].Function != "shop::sell" {
		t.Errorf("got %+v, want shop::sell", frames[1])
	}
}
