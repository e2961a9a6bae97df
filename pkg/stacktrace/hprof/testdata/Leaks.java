// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

import com.sun.management.HotSpotDiagnosticMXBean;
import java.io.*;
import java.lang.management.ManagementFactory;
import java.util.*;
import java.util.concurrent.*;

/** Writes a heap dump for each kind of leak into a directory, and at last fills the heap. */
public class Leaks {
    static class Order {
        String id = UUID.randomUUID().toString();
        byte[] items = new byte[500];
        Service service = SERVICE;
    }

    static class Service {
        Map<String, Order> sessions = new ConcurrentHashMap<>(), recent = new LinkedHashMap<>();
        Map<String, Order> sorted = new TreeMap<>(), index = new ConcurrentSkipListMap<>();
        Set<Order> seen = Collections.synchronizedSet(new HashSet<>());
        List<Order> history = new LinkedList<>();
        ByteArrayOutputStream export = new ByteArrayOutputStream();
        CompletableFuture<Void> shutdown = new CompletableFuture<>();
        ExecutorService mailer = Executors.newFixedThreadPool(1);
    }

    interface Leak { void add(Order o) throws Exception; }

    static Service SERVICE;
    static final ThreadLocal<List<Order>> CONTEXT = ThreadLocal.withInitial(ArrayList::new);
    static String dir;

    static void dump(String name, Leak leak) throws Exception {
        SERVICE = new Service();
        for (int i = 0; i < 15_000; i++) leak.add(new Order());
        ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class).dumpHeap(dir + "/" + name + ".hprof", true);
        SERVICE.mailer.shutdownNow();
        SERVICE.mailer.awaitTermination(1, TimeUnit.MINUTES);
        CONTEXT.remove();
    }

    static void report() {
        for (List<Order> rows = new ArrayList<>(); ; ) rows.add(new Order());
    }

    public static void main(String[] args) throws Exception {
        dir = args[0];
        dump("sessions", o -> SERVICE.sessions.put(o.id, o));
        dump("recent", o -> SERVICE.recent.put(o.id, o));
        dump("sorted", o -> SERVICE.sorted.put(o.id, o));
        dump("index", o -> SERVICE.index.put(o.id, o));
        dump("seen", o -> SERVICE.seen.add(o));
        dump("history", o -> SERVICE.history.add(o));
        dump("export", o -> SERVICE.export.write(o.items));
        dump("shutdown", o -> SERVICE.shutdown.thenRun(() -> o.id.length()));
        dump("mailer", o -> SERVICE.mailer.submit(() -> { Thread.sleep(100_000); return o; }));
        dump("context", o -> CONTEXT.get().add(o));
        report();
    }
}
