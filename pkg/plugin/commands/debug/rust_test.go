// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

func TestGDBPrintsTheValuesOfRust(t *testing.T) {
	required.Programs(t, "rust-gdb")
	program := stacktest.Compile(t, "orders.rs", `struct Order { city: String, amounts: Vec<u32> }
#[inline(never)]
fn ship(order: &Order, rate: *mut u32) { unsafe { rate.write_volatile(order.amounts[0] + order.city.len() as u32) } }
fn main() { ship(&Order { city: String::from("Lisbon"), amounts: vec![1250, 990] }, 8 as *mut u32) }`, "-g")
	core, _ := stacktest.Crash(t, program)
	home := t.TempDir() // the printers must have the version of the compiler
	required.NoError(t, os.Mkdir(home+"/toolchains", 0o700))
	required.NoError(t, os.Symlink(strings.TrimSpace(stacktest.Run(t, "rustc", "--print=sysroot")), home+"/toolchains/stable"))
	t.Setenv("RUSTUP_HOME", home)
	open(typing(t, core, "print *order"), []string{`"Lisbon"`, "{1250, 990}"})
}

func TestPrintersOfRustComeOnlyFromAnInstallation(t *testing.T) {
	required.NoRaceDetector(t)
	required.Programs(t, "gdb")
	const printers = "/lib/rustlib/etc/gdb_lookup.py"
	for want, files := range map[string][]string{
		"":                         {"gdb_lookup.py", "bin/rustc", "bin/rustup"},
		"rustup/toolchains/stable": {"rustup/toolchains/stable" + printers, "rustup/toolchains/system" + printers, "rustup/toolchains/1.90" + printers},
		"rustup/toolchains/beta":   {"rustup/toolchains/beta" + printers, "rustup/toolchains/stable/empty", "bin/rust-gdb", printers},
		"lib":                      {"bin/rust-gdb", printers},
	} {
		dir := t.TempDir()
		for _, name := range files {
			file := filepath.Join(dir, name)
			required.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
			content := "#!/bin/sh\necho ran\n"
			if filepath.Ext(name) == ".py" {
				content = "print(__file__)\ndef register_printers(objfile): pass\n"
			}
			required.NoError(t, os.WriteFile(file, []byte(content), 0o700))
		}
		options := rustOptions(&v1alpha1.CrashSummary{Frames: []v1alpha1.CrashFrame{{Language: string(stacktrace.Rust)}}})
		const script = `cd "$0"; gdb=$(command -v gdb); PATH=$0/bin RUSTUP_HOME=$0/rustup exec "$gdb" -nx -batch "$@"`
		got := stacktest.Run(t, "sh", append([]string{"-c", script, dir}, options...)...)
		if want == "" && got != "" || want != "" && !strings.HasPrefix(got, filepath.Join(dir, want)) {
			t.Errorf("with %q, gdb printed %q, want the printers of %q", files, got, want)
		}
	}
}

func TestPrintersOfRustDoNotSeeTheStructsOfCPlusPlus(t *testing.T) {
	core, _ := stacktest.Crash(t, stacktest.Compile(t, "shop.cc", `struct order { struct { int id; } key; };
int ship(order *o) { return *(volatile int *)0; }
int main() { order o{{4711}}; return ship(&o); }`, "-g"))
	c := typing(t, core, "print *o\npython import sys; print('gdb_lookup' in sys.modules)")
	open(c, []string{"{key = {id = 4711}}", "False"})
	expectNo(c, "Exception")
}

// The compiler says that id is in its register until the call returns, but fail overwrites that.
// kept is in a register that functions save.
func TestGDBPrintsNoStaleRegisterOfRust(t *testing.T) {
	core, _ := stacktest.Crash(t, stacktest.Compile(t, "stale.rs", `use std::hint::black_box;
#[inline(never)]
fn store(value: u64, rate: *mut u64) { unsafe { rate.write_volatile(value) } }
#[inline(never)]
fn fail(id: u64) { store(id + 1000, black_box(8 as *mut u64)); black_box(0); }
#[inline(never)]
fn ship(id: u64) { fail(id); black_box(0); }
#[inline(never)]
fn pause() { black_box(0); }
#[inline(never)]
fn order(kept: u64) { pause(); ship(black_box(7)); black_box(kept); }
fn main() { order(black_box(4711)); black_box(0); }`, "-g", "-O"))
	open(typing(t, core, "bt"), []string{"store (value=1007,", "ship (id=<optimized out>)", "order (kept=4711)", "stale::main"})
}
