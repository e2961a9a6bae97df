# Express as the first process. A TypeError in an async handler, and an unhandled error of a stream.
get="curl -sf --unix-socket /tmp/s http://localhost"
(retry $get/ok; $get/$CAUSE) &
NODE_PATH=/opt/app/node_modules exec node /in/server.js
