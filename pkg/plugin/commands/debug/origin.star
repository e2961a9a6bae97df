# Copyright The coredump authors.
# SPDX-License-Identifier: Apache-2.0

FRAMES = 400  # records have no cause in a deeper frame


def select(places):
    """Selects the frame at the first of the addresses and lines that delve finds."""
    stack = stacktrace(-1, FRAMES).Locations
    for address, line in places:
        found = [i for i in range(len(stack)) if stack[i].Location.PC == address]
        exact = [i for i in found if stack[i].Location.Line == line]
        if found:
            dlv_command("frame %d" % (exact or found)[0])
            return
