// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

import java.io.File;
import org.graalvm.visualvm.lib.jfluid.heap.*;

/** Prints the percentage that Shop.CACHE retains, with the reader of VisualVM. */
public class Retained {
    public static void main(String[] args) throws Exception {
        Heap heap = HeapFactory.createHeap(new File(args[0]));
        Instance cache = (Instance) heap.getJavaClassByName("Shop").getValueOfStaticField("CACHE");
        System.out.println(100.0 * cache.getRetainedSize() / heap.getSummary().getTotalLiveBytes());
    }
}
