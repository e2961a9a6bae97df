// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

import jakarta.servlet.http.*;
import java.util.*;
import org.apache.catalina.startup.Tomcat;

/** Runs Tomcat with a servlet that keeps a session for each request. It survives its full heap. */
public class Cart extends HttpServlet {
    record Session(byte[] items) {}
    static final List<Session> SESSIONS = new ArrayList<>();

    @Override
    protected void doGet(HttpServletRequest request, HttpServletResponse response) {
        SESSIONS.add(new Session(new byte[10_000_000]));
    }

    public static void main(String[] args) throws Exception {
        var tomcat = new Tomcat();
        tomcat.setBaseDir("/tmp/tomcat");
        tomcat.getConnector();
        Tomcat.addServlet(tomcat.addContext("", null), "cart", new Cart()).addMapping("/cart");
        tomcat.start();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            try {
                tomcat.stop();
            } catch (Exception e) {
                e.printStackTrace();
            }
        }));
        tomcat.getServer().await();
    }
}
