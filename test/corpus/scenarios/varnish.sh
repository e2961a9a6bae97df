# The child of Varnish panics on request, or C code in its configuration reads a missing header.
get="curl -sf --unix-socket /tmp/s http://localhost"
(retry $get/ok; $get/$CAUSE) &
exec varnishd -F -n /tmp/v -a /tmp/s -T none -j none -f /in/default.vcl -s malloc,16m -p vcc_allow_inline_c=on -p thread_pool_min=10 -p vsl_space=2m -p cli_timeout=120
