# Fastify as the first process. A timer of a handler adds a hook while the server runs.
cat >server.js <<EOF
const app = require("/opt/app/node_modules/fastify")({logger: true});
function enableAudit() { app.addHook("onRequest", async () => {}); }
app.get("/audit", async () => { setTimeout(() => enableAudit(), 10); return "ok"; });
app.listen({host: "127.0.0.1", port: 8000});
EOF
retry curl -s http://127.0.0.1:8000/audit &
exec node server.js
