// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Aborts. It can have the marks of a program that contains the runtime of .NET.
#include <stdlib.h>

#if defined(SINGLE_FILE)
char DotNetRuntimeInfo[] = "DotNetRuntimeInfo";
#elif defined(AOT)
__attribute__((section("__managedcode")))
#endif
int main(void) { abort(); }
