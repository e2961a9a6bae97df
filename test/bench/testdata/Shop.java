// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

import java.util.*;
import java.util.concurrent.*;

/** Nearly fills the heap through the field that the argument names, and then overflows it. */
public class Shop {
    record Item(String sku, long price) {}
    record Order(String id, List<Item> items) {}

    static final Map<String, Order> CACHE = new HashMap<>();
    static final ExecutorService MAILER = Executors.newFixedThreadPool(1);

    public static void main(String[] args) {
        Random random = new Random(1);
        for (long n = Runtime.getRuntime().maxMemory() / 560; n > 0; n--) {
            Order order = new Order(new UUID(random.nextLong(), n).toString(), new ArrayList<>());
            for (int i = 0; i < 3; i++) order.items.add(new Item("sku-" + random.nextInt(), i));
            if (args[0].equals("Shop.CACHE")) CACHE.put(order.id, order);
            else MAILER.submit(() -> { Thread.sleep(1_000_000); return order; });
        }
        System.out.println(new long[1 << 30].length);
    }
}
