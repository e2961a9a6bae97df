# HAProxy starts as root. Its worker changes the user, and panics.
cat >h.cfg <<EOF
global
	stats socket /tmp/s level admin
	stats maxconn 10
	maxconn 100
	nbthread 2
	user nobody
EOF
(retry socat /dev/null unix:/tmp/s; echo "expert-mode on; debug dev $CAUSE" | socat -t 90 - unix:/tmp/s) &
exec haproxy -W -db -f h.cfg
