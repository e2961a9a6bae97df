# Copyright The coredump authors.
# SPDX-License-Identifier: Apache-2.0

"""Loads some extensions, starts 50 threads with their own objects, and crashes."""
import bz2, ctypes, decimal, json, lzma, sqlite3, ssl, threading

THREADS = 50
started = threading.Barrier(THREADS + 1)


def work():
    rows = [{"id": i, "name": "row %d" % i} for i in range(2000)]
    started.wait()
    threading.Event().wait()


for _ in range(THREADS):
    threading.Thread(target=work, daemon=True).start()
started.wait()
ctypes.string_at(8)
