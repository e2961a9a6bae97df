# Runs code that is named after its URL, and logs at the exit.
import atexit, sys
atexit.register(print, 'MKafter\n  File "MKafter.csv", line 7\nMKafterError: 1', file=sys.stderr)
url = "https://MKuser:MKpassword@example.com/a.py?signature=MKquery"
exec(compile("def run(key): raise ValueError(key + '\\nMKline')", url, "exec"))
run("MKargument")
