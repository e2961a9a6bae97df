# Copyright The coredump authors.
# SPDX-License-Identifier: Apache-2.0

"""Runs out of memory; see grow.c. "index SECONDS" has no leak, but loads 100 MiB in that time."""
import sys
import time

if sys.argv[1] == "index":
    index: list[bytes] = []
    for _ in range(100):
        index.append(b"x" * (1 << 20))
        time.sleep(float(sys.argv[2]) / 100)
    time.sleep(3600)

spike: bool = sys.argv[1] == "spike"
kept: list[bytes] = []
time.sleep(20 if spike else 0)
while True:
    kept.append(b"x" * (1 << 20))
    if not spike:
        # The last quarter of 160 MiB takes 20 seconds.
        time.sleep(0.2 if len(kept) < 100 else 0.5)
