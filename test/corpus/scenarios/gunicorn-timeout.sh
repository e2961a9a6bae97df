# The master of gunicorn sends SIGABRT to a worker that hangs. The container continues.
cat >web.py <<EOF
import time
def slow():
    time.sleep(600)
def app(environ, start_response):
    slow()
EOF
(retry test -S /tmp/s; curl -s --unix-socket /tmp/s http://localhost/) &
exec gunicorn --timeout 8 --bind unix:/tmp/s web:app
