# Tornado as the first process. A handler passes a missing header to a function of the C library.
cat >server.py <<EOF
import asyncio, ctypes, tornado.web
def parse_limit(text):
    return ctypes.CDLL(None).atoi(text)
class Search(tornado.web.RequestHandler):
    async def get(self):
        self.write(str(parse_limit(self.request.headers.get("Limit"))))
async def main():
    tornado.web.Application([("/search", Search)]).listen(8000, "127.0.0.1")
    await asyncio.Event().wait()
asyncio.run(main())
EOF
(retry curl -s http://127.0.0.1:8000; curl -s http://127.0.0.1:8000/search) &
exec python3 server.py
