// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package frames

import "example.io/coredump/pkg/stacktrace"

// byFile matches the path of a source file in any language, which records can lack. A row for a new
// language must therefore match only its own files, not those of its extensions in C.
var byFile = &table{rows: []row{
	{Toolchain, 2, Current, "library/core/src/option.rs", `^/rustc/|^library/(std|core|alloc|panic_)|/rustlib/src/`},
	{Toolchain, 2, Current, "/usr/include/stdio.h", `^/usr/include/|^/usr/lib/(gcc|llvm)|/lib/gcc/`},
	{Toolchain | Header, 2, Current, "/opt/include/c++/12/vector", `/include/c\+\+/`},
	{Toolchain, 2, Current, "../sysdeps/raise.c", `/glibc[^/]*/|^\.\.?/(.*/)?(sysdeps|csu)/|/\.\./(sysdeps|csu)/`},
	{Toolchain, 2, Current, "/opt/zig/lib/std/debug.zig", `^/usr/lib/[^/]*zig|/zig[^/]*/(lib/)?std/`},
	{Toolchain, 2, Current, "/go/src/runtime/cgo/gcc_amd64.S", `/runtime/cgo/`},
	{Toolchain, 2, Current, "/usr/lib/python3.12/os.py", `^<frozen |/lib/python[\d.]+t?/[^-]*$`},
	{Toolchain, 2, Current, "/usr/lib/ruby/3.1.0/set.rb", `^<internal:|/lib/ruby/\d[^/]*/.*\.rb$`},
	{Toolchain, 2, Current, "node:net", `^node:`},
	{Toolchain, 3, Current, "/opt/jdk/include/jni.h",
		`(^|/)jni\.h$|/include/node/|/node_modules/(node-addon-api|nan)/.*\.h$`},
	{Dependency, 2, Current, "/app/node_modules/pg/index.js",
		`(^|/)(vendor|node_modules|(site|dist)-packages|registry/src|git/checkouts)/`},
	{Dependency, 2, Current, "deps/lua/lvm.c", `(^|/)(third[-_]?party|3rd[-_]?party|external|_?deps|subprojects)/`},
	{Dependency, 2, Current, "go.uber.org/zap@v1.27.0/logger.go", `@v\d`},
	{Dependency, 2, Current, "/bundle/gems/json-2.9.1/lib/json.rb", `/gems/.*\.rb$`},
	{Dependency | Packaged, 3, Current, "/usr/share/nodejs/express/index.js", scriptPackage},
	{Dependency | Packaged, 3, Current, "/usr/lib/ruby/vendor_ruby/rack.rb", `/vendor_ruby/(\w+).*\.rb$`},
	// Cython records relative paths, which do not show whether a package is installed.
	{Dependency | Packaged, 3, Current, "pandas/_libs/index.pyx",
		`^(?:src/)?(aiohttp|asyncpg|gevent|h5py|lxml|msgpack|numpy|pandas|pyarrow|scipy|sklearn|uvloop|yaml)/.*\.(?:pyx|pxi)$`},
	{Packaged, 3, Current, "/bundle/gems/json-2.9.1/lib/json.rb", `.*/gems/([^/]+?)-\d[^/]*/.*\.rb$`},
	{Packaged, 3, Current, "/cargo/registry/src/index/serde-1.0.1/src/de.rs", `/registry/src/[^/]+/([^/]+?)-\d+\.`},
	{Packaged, 3, Current, "go.uber.org/zap@v1.27.0/logger.go", stacktrace.GoModule},
	{Packaged, 3, Current, "vendor/go.uber.org/zap/logger.go", stacktrace.GoVendored},
	{OnlyReporter, 3, Current, "node:internal/errors", `^node:(internal/(errors|validators|assert)|assert)\b`},
	{Command, 3, Current, "/usr/bin/uvicorn", `/\.?s?bin/[^/]+$`},
	{Generated, 3, Current, "<string>", `^<.*>$`},
	{Network, 3, Current, "/usr/lib/python3.12/socket.py", `/lib/python[\d.]+t?/(socket|ssl)\.py$`},
	{Asyncio, 2, Current, "/usr/lib/python3.12/asyncio/runners.py", `/asyncio/(base_events|runners)\.py$`},
}}

// byModule matches the path of an executable or a library.
var byModule = &table{rows: []row{
	{RuntimeLibrary, 2, Current, "/lib/libc.so.6",
		`/(lib(c|m|dl|rt|pthread|gcc_s|stdc\+\+|c\+\+|c\+\+abi|unwind)|ld-(linux|musl))[-.][^/]*$`},
	{RuntimeLibrary, 2, Current, "/lib/libasan.so.8", `/lib([atl]san|ubsan|clang_rt|(je|tc|mi)malloc\w*)[-.][^/]*$`},
	{RuntimeLibrary, 2, Current, "[vdso]", `/lib-dynload/|^\[vdso\]$`},
	{Allocator, 3, Current, "/lib/libtcmalloc_minimal.so.4", `/lib(je|tc|mi)malloc\w*[-.][^/]*$`},
	{RuntimeLibrary, 3, Current, "/usr/lib/gconv/UTF-16.so", `/gconv/[^/]+$`},
	{Dependency | Packaged, 3, Current, "/app/node_modules/sharp/build/sharp.node", scriptPackage},
	// The linker finds only libraries with names that begin with lib.
	{Loaded, 3, Current, "/usr/lib/postgresql/15/lib/hstore.so", `/([^l/]|l[^i/]|li[^b/])[^/]*\.so$`},
	{Loaded, 3, Current, "/usr/lib/shop/plugins/libtax.so", `/(modules|plugins?|extensions|v?mods)/[^/]+\.so$`},
	{Linkable, 5, Current, "/app/libloop.so.1", `/lib[^/]*\.so\b[^/]*$`},
	// No extension begins with "so" or "no". Names such as /memfd:jit belong to generated code.
	{Executable, 5, Current, "/app/server", `/[^/.:]+(\.([^/.sn]|s[^/.o]|n[^/.o])[^/.]*)*$`},
	{Installed, 2, Current, "/usr/lib/shop/libshop.so", `^(/usr)?/lib(32|64|x32)?/.*\.so\b`},
	{Shared, 2, Current, "/lib/libz.so.1",
		`^(/usr)?/lib(32|64|x32)?/([^/]+-linux-[^/]+/)?(glibc-hwcaps/[^/]+/)?[^/]+$`},
	{Interpreter, 2, Current, "/usr/bin/python3.12",
		`(^|/)(lib|mod_)?(ash|awk|bash|beam|busybox|dash|gawk|guile|java|julia|jvm|ksh|lua|mawk|mono|` +
			`node|octave|perl|php|pypy|python|R|ruby|sh|tcl|zsh)(([-_.\d]|jit|sh)[^/]*)?$`},
	{UnreadRuntime, 2, Current, "/usr/bin/ruby3.1", `(^|/)(libcoreclr\.so[^/]*|(lib)?ruby([-.\d][^/]*)?)$`},
}}
