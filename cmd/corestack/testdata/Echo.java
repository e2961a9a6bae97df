// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

/** Copies its input. */
public class Echo {
    public static void main(String[] args) throws Exception {
        System.in.transferTo(System.out);
    }
}
