# A service in C++ with glog and tcmalloc, behind tini. A failed CHECK, and an invalid free. The
# handler of glog sends the signal to the process again, so any thread can receive it.
exec tini -- /opt/app/stock $CAUSE
