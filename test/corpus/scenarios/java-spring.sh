# Java as the first process. Two methods get an exception from the same method of Spring.
exec java -Xmx32m -cp /opt/app:/usr/share/java/spring3-core.jar Probe $CAUSE
