// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

import java.util.*;
import java.util.concurrent.*;

/** Fills 120 MB of its heap with random bytes from 200 threads, and then crashes the JVM. */
public class Pool {
    public static void main(String[] args) throws Exception {
        ExecutorService pool = Executors.newFixedThreadPool(200);
        Callable<byte[]> fill = () -> {
            byte[] data = new byte[600_000];
            new Random().nextBytes(data);
            return data;
        };
        List<Future<byte[]>> kept = pool.invokeAll(Collections.nCopies(200, fill));
        var field = sun.misc.Unsafe.class.getDeclaredField("theUnsafe");
        field.setAccessible(true);
        ((sun.misc.Unsafe) field.get(null)).putInt(8, kept.size());
    }
}
