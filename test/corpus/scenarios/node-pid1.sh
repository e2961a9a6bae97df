# Node.js as the first process fills its heap slowly, so the collector can also fail between timers.
cat >server.js <<EOF
const sessions = new Map();
function remember(id) { sessions.set(id, Array.from({length: 2000}, (_, i) => ({id, i}))); }
let n = 0;
setInterval(function onRequest() { remember(n++); }, 20);
EOF
exec node --max-old-space-size=64 server.js
