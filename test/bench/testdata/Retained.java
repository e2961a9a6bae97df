// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

import java.io.File;
import java.util.List;
import org.graalvm.visualvm.lib.jfluid.heap.*;

/** Prints the percentage that the largest queue retains, with the reader of VisualVM. */
public class Retained {
    public static void main(String[] args) throws Exception {
        Heap heap = HeapFactory.createHeap(new File(args[0]));
        long most = 0;
        for (Instance i : (List<Instance>) heap.getJavaClassByName("java.util.concurrent.LinkedBlockingQueue").getInstances()) {
            most = Math.max(most, i.getRetainedSize());
        }
        System.out.println(100.0 * most / heap.getSummary().getTotalLiveBytes());
    }
}
