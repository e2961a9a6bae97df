#!/bin/sh
# Aborts its parent as soon as all of the parent's threads wait. Until then, the thread that has
# started this script can still run.
sleeps() { ! grep -qv ') S ' /proc/$PPID/task/*/stat; }

# A thread can wake another one, and then sleep, while the states are read.
until sleeps && sleeps; do :; done
kill -ABRT $PPID
