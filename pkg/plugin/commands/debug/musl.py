import collections
import struct

import gdb
import gdb.unwinder

PAGE = 4096
PAGES = 16  # the largest frame that is searched
TAIL_CALLS = 3  # a record has frames for them, but the stack has no return address
PRESERVED = ('rbx', 'rbp', 'r12', 'r13', 'r14', 'r15')

FrameId = collections.namedtuple('FrameId', 'sp pc')


def read_stack(sp):
    """Returns the words from a stack pointer on, with zeros for the pages that the core lacks."""
    data = b''
    for _ in range(PAGES):
        start = sp + len(data)
        size = PAGE - start % PAGE
        try:
            data += bytes(gdb.selected_inferior().read_memory(start, size))
        except gdb.MemoryError:
            if any(data):  # the next stack belongs to another thread
                break
            data += bytes(size)  # after an overflow, the stack pointer is below the stack
    return struct.unpack_from('<%dQ' % (len(data) // 8), data)


class Recorded(gdb.unwinder.Unwinder):
    """Finds the return addresses of a record on the stack. Other registers remain unknown."""

    def __init__(self, stacks, musl):
        super().__init__('coredump')
        self.stacks = stacks
        self.musl = musl

    def return_slot(self, pc, words):
        """Returns the index of the word to which a frame returns, or None if it is uncertain."""
        for distance in range(1, TAIL_CALLS + 2):
            callers = {b for s in self.stacks for a, b in zip(s, s[distance:]) if a == pc}
            slot = next((i for i, word in enumerate(words) if word in callers), None)
            if slot is None:
                continue
            # An earlier call can have left a copy, with which the variables would be wrong.
            caller = words[slot]
            recursive = any(s.count(caller) > 1 for s in self.stacks)
            return slot if caller in self.musl or recursive or words.count(caller) == 1 else None
        return None

    def __call__(self, frame):
        pc = frame.read_register('rip')
        sp = frame.read_register('rsp')
        lacks_tables = int(pc) in self.musl and not gdb.find_pc_line(int(pc)).symtab
        # gdb needs rbp for a caller that has a frame pointer.
        if not lacks_tables and not frame.read_register('rbp').is_optimized_out:
            return None
        words = read_stack(int(sp))
        slot = self.return_slot(int(pc), words)
        if slot is None:
            return None
        top = sp + 8 * (slot + 1)
        info = frame.create_unwind_info(FrameId(top, pc))
        info.add_saved_register('rip', gdb.Value(words[slot]).cast(pc.type))
        info.add_saved_register('rsp', top)
        if slot == 0:  # the function has saved no register, so it has changed none of these
            for name in PRESERVED:
                info.add_saved_register(name, frame.read_register(name))
        return info


def register(stacks, musl):
    """Takes the addresses of each stack of a record, and the addresses that belong to musl."""
    gdb.unwinder.register_unwinder(None, Recorded(stacks, musl))
