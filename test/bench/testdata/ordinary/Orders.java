// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

import java.util.*;

/** Keeps 300,000 orders and 50 idle threads. It prints a line, and crashes at its next input. */
public class Orders {
    public static void main(String[] args) throws Exception {
        for (int i = 0; i < 50; i++) new Thread(() -> new java.util.concurrent.Semaphore(0).acquireUninterruptibly()).start();
        Map<Integer, String> orders = new HashMap<>();
        for (int i = 0; i < 300_000; i++) orders.put(i, "order-" + i * 7919L);
        var field = sun.misc.Unsafe.class.getDeclaredField("theUnsafe");
        field.setAccessible(true);
        System.out.println("ready");
        System.in.read();
        ((sun.misc.Unsafe) field.get(null)).putAddress(0, orders.size());
    }
}
