# shellcheck shell=bash
# shellcheck disable=SC2089,SC2090 # Go and make read the quotes in the values
# Exports flags with which Go compiles this project faster on a small machine. The Makefile
# sources this script, but not for releases. hack/build-tools.sh uses the same flags, to share the
# build cache.

# The linker discards debug information, so dependencies are compiled without it. The last matching
# -gcflags wins: the empty ones keep it for this module and the packages on the command line, which
# tests debug. client-go waits for the network, so it is not inlined.
#
# The patterns select import paths: "....com/..." is the wildcard "..." followed by ".com/...". In
# Go 1.27, the patterns std and work do not match a package that only tests import. With them, all
# dependencies would be compiled a second time.
GOFLAGS=$(go env GOFLAGS)
for domain in com dev in io org; do GOFLAGS+=" -gcflags=....$domain/...=-dwarf=false"; done
GOFLAGS+=" -gcflags=example.io/coredump/...= -gcflags=work= -gcflags="
GOFLAGS+=" '-gcflags=k8s.io/client-go/...=-l -dwarf=false'"

# The compiler, the linker and vet trade memory for CPU time. Tests do not: some measure memory.
# On two cores, which the go command keeps busy, one thread each saves a sixth of the CPU time.
# A go command runs only two tools at once there, so each can use 1 GiB before it collects garbage.
# That saves another tenth.
runtime='GOGC=400 GOMEMLIMIT=2GiB'
if [ "$(getconf _NPROCESSORS_ONLN)" = 2 ]; then runtime='GOGC=off GOMEMLIMIT=1GiB GOMAXPROCS=1'; fi
GOFLAGS+=" '-toolexec=env $runtime'"

unset domain runtime
export GOFLAGS
