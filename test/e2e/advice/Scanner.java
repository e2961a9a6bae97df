// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

/** Has a segmentation fault in a library that it calls with JNI. */
public class Scanner {
    static native int decode();

    public static void main(String[] args) {
        System.out.println("scanner starting");
        System.load(args[0]);
        System.out.println(decode());
    }
}
