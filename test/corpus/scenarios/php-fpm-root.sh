# php-fpm starts as root. Its workers change their user, and overflow their stack.
printf '[global]\nerror_log=/proc/self/fd/2\n[www]\nuser=nobody\ngroup=nogroup\nlisten=/tmp/s\npm=static\npm.max_children=1\n' >fpm.conf
(retry test -S /tmp/s; SCRIPT_FILENAME=/in/$CAUSE.php REQUEST_METHOD=GET cgi-fcgi -bind -connect /tmp/s) &
exec php-fpm8.2 -n -F -O -y fpm.conf
