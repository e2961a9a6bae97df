# A bean of Spring throws. The error is uncaught, or main logs it and exits as Spring Boot does.
path=/opt/app
for jar in spring3-core spring3-beans spring3-context spring3-aop spring3-expression commons-logging slf4j-api logback-core logback-classic; do
  path=$path:/usr/share/java/$jar.jar
done
exec java -Xmx64m -XX:TieredStopAtLevel=1 -cp $path shop.Shop $CAUSE
