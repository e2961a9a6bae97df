# Runs code that has a query in its name, and logs at the exit.
at_exit { warn "MKafter\n\tfrom MKafter:1" }
eval('def run(key) = raise(KeyError, "#{key} (MKword)\nMKline (MKword)")', binding, "/app/a.rb?token=MKquery")
run("MKargument")
