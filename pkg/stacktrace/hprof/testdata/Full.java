// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

import java.util.*;
import java.util.concurrent.*;

/** Fills the heap with huge arrays, with the stacks of virtual threads, or with their variables. */
public class Full {
    static final List<byte[]> FILES = new ArrayList<>(), IMAGES = new ArrayList<>();
    static final Semaphore STARTED = new Semaphore(0), CONNECTIONS = new Semaphore(0);

    static int handle(int frames, int bytes) {
        if (frames > 0) return 1 + handle(frames - 1, bytes);
        byte[] body = new byte[bytes];
        STARTED.release();
        CONNECTIONS.acquireUninterruptibly();
        return Arrays.hashCode(body);
    }

    public static void main(String[] args) throws Exception {
        // Each array needs a region of G1, and leaves half of it to a filler.
        for (int i = 0; args[0].equals("arrays"); i++) (i % 4 == 0 ? IMAGES : FILES).add(new byte[512 << 10]);

        for (int i = 0; i < 5000; i++) IMAGES.add(new byte[1000]);
        Runnable request = args[0].equals("stacks") ? () -> handle(500, 0) : () -> handle(0, 50_000);
        try {
            for (; ; STARTED.acquire()) Thread.class.getMethod("startVirtualThread", Runnable.class).invoke(null, request);
        } finally {
            // The first thread without memory writes the dump, and then ends the JVM. Each other one
            // gets the error at once. If main ended with it, the JVM would exit during the dump.
            for (; ; ) Thread.yield();
        }
    }
}
