# A stripped server in Go with the router chi, as the first process. It adds a middleware too late.
exec /opt/app/router
