# Lua as the first process. A script removes the coroutine from its wrapper, and calls that.
exec lua5.4 -e 'local f = coroutine.wrap(print); debug.setupvalue(f, 1, nil); f()'
