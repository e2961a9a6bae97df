# Traefik as the first process, with GOTRACEBACK=crash. It gets SIGSEGV.
(retry curl -s http://127.0.0.1:8000; kill -$CAUSE 1) &
GOTRACEBACK=crash exec traefik --global.checknewversion=false --global.sendanonymoususage=false --entrypoints.web.address=127.0.0.1:8000
