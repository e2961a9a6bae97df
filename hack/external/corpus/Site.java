package com.example.site;

import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;

public class Site {
  static ServerConnector connector() {
    ServerConnector connector = new ServerConnector(new Server());
    connector.setHost("127.0.0.1");
    connector.setPort(8000);
    return connector;
  }

  static void openAdminPort() throws Exception { connector().open(); }

  public static void main(String[] args) throws Exception {
    connector().open();
    openAdminPort();
  }
}
