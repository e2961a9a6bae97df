// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash_test

import (
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
)

func TestFaultBelowJavaHasANativeOrigin(t *testing.T) {
	const read = "Streams.read (Streams.java)"
	for _, c := range []struct{ native, place, origin string }{
		{"||/lib/libc.so.6 copy||/libs.so Java_Streams_read||/libs.so", "copy, reached through " + read, "copy from /libs.so"},
		{"||/libs.so Java_Streams_read||/libs.so", "Java_Streams_read > libs.so+0x0, reached through " + read, "?? from /libs.so+0x0"},
		{"copy|s.c|/libs.so", "copy (s.c:3), called from " + read, "copy at s.c:3"},
		{"Unsafe_PutLong||/jdk/libjvm.so", read, "Unsafe_PutLong from /jdk/libjvm.so"},
		{
			"Find|db.cc|/libr.so Java_org_rocksdb_DB_get|jni.cc|/libr.so org.rocksdb.DB.get|DB.java",
			"Find (db.cc:3), reached through " + read + ", inside org.rocksdb", "Find at db.cc:3",
		},
	} {
		stack := calls("abort||/lib/libc.so.6 ||/lib/libc.so.6 " + c.native + " Streams.read|Streams.java")
		stack[1].Function = stacktrace.SignalFrame
		stack[1].Signal = "SIGSEGV"
		stack[len(stack)-1].Line = 0
		s := &v1alpha1.CrashSummary{ErrorKind: v1alpha1.ErrorFault, Code: "address not mapped", Address: "0x0", Frames: frames.Convert(stack)}
		for _, s := range []*v1alpha1.CrashSummary{s, crash.WithoutStacks("SIGABRT", s)} {
			if got, want := text.Sentence("SIGABRT", s), "null pointer in "+c.place; got != want {
				t.Errorf("Text with %d frames = %q, want %q", len(s.Frames), got, want)
			}
		}
		if got := crash.OriginOf(s).Frames; len(got) == 0 || text.Frame(&got[0]) != c.origin {
			t.Errorf("OriginOf(%s) = %q, want %s first", c.native, text.Frames(got), c.origin)
		}
	}
}
