# Jetty as the first process. A second server uses the port of the first one.
j=/usr/share/java
exec java -Xmx64m -cp /opt/app:$j/jetty9-server.jar:$j/jetty9-util.jar:$j/jetty9-http.jar:$j/jetty9-io.jar:$j/servlet-api.jar com.example.site.Site
