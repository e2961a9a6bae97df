// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

import java.util.*;
import java.util.concurrent.*;

/** Queues mails faster than they are sent, until the heap is nearly full, and then overflows it. */
public class Shop {
    record Item(String sku, long price) {}
    record Order(String id, List<Item> items) {}

    static final ExecutorService MAILER = Executors.newFixedThreadPool(1);

    public static void main(String[] args) {
        Random random = new Random(1);
        for (long n = Runtime.getRuntime().maxMemory() / 560; n > 0; n--) {
            Order order = new Order(new UUID(random.nextLong(), n).toString(), new ArrayList<>());
            for (int i = 0; i < 3; i++) order.items.add(new Item("sku-" + random.nextInt(), i));
            MAILER.submit(() -> { Thread.sleep(1_000_000); return order; });
        }
        System.out.println(new long[1 << 30].length);
    }
}
