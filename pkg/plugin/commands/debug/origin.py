# Copyright The coredump authors.
# SPDX-License-Identifier: Apache-2.0

import gdb

FRAMES = 400  # records have no cause in a deeper frame


def address_of(frame):
    """Returns the address that a record has for a frame."""
    if frame.type() == gdb.TAILCALL_FRAME and frame.function():
        return int(frame.function().value().address)
    return frame.pc()


def frames_at(address):
    """Returns the innermost call at an address, with the functions that are inlined into it."""
    found, frame = [], gdb.newest_frame()
    for _ in range(FRAMES):
        if address_of(frame) == address:
            found.append(frame)
            if frame.type() != gdb.INLINE_FRAME:
                break
        frame = frame.older()
        if not frame:
            break
    return found


def select(tid, places):
    """Selects a thread, and its frame at the first of the addresses and lines that gdb finds."""
    before = gdb.selected_thread()
    if not before:  # gdb has said why it cannot read the core
        return
    for thread in gdb.selected_inferior().threads():
        if thread.ptid[1] == tid:
            thread.switch()
    for address, line in places:
        found = frames_at(address)
        if found:
            next((f for f in found if f.find_sal().line == line), found[0]).select()
            break
    else:
        if places:
            gdb.write('warning: gdb has not found that function\n', gdb.STDERR)
    if gdb.selected_thread().num != before.num:
        gdb.execute('thread')
    elif gdb.selected_frame() == gdb.newest_frame():
        return  # gdb has printed it
    gdb.execute('frame')
