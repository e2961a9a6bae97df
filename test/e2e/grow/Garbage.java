// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

import java.nio.ByteBuffer;

/** Has no leak, but runs out of memory if its heap may grow too far. */
public class Garbage {
    static volatile byte[] last;
    // This stands for classes, code and threads.
    static ByteBuffer fixed = ByteBuffer.allocateDirect(135 << 20);

    public static void main(String[] args) throws InterruptedException {
        while (true) {
            last = new byte[64 << 10];
            Thread.sleep(22);
        }
    }
}
