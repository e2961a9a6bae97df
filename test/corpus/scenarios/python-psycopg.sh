# Python as the first process. Two functions get an exception from the same function of a library.
cat >app.py <<EOF
import psycopg2
def orders(): psycopg2.connect(host="/tmp/a")
def users(): psycopg2.connect(host="/tmp/b")
$CAUSE()
EOF
exec python3 app.py
