import collections
import json

import gdb
import gdb.unwinder

CALLER = ('rip', 'rsp', 'rbp')
PRESERVED = ('rbx', 'r12', 'r13', 'r14', 'r15')
WORD = 2**64 - 1
# gdb stops at a caller with a lower address, so all frames after such a switch of stacks get this
# one. No process has memory there, so gdb cannot read wrong values of variables from it.
NOWHERE = 2**63

FrameId = collections.namedtuple('FrameId', 'sp pc special')


def evaluate(operand, frame):
    """Returns the value of a stacktrace.Operand."""
    base = frame.read_register('rbp' if operand.get('fromFP') else 'rsp')
    value = (int(base) + operand.get('offset', 0)) & WORD
    if operand.get('load'):
        return int.from_bytes(bytes(gdb.selected_inferior().read_memory(value, 8)), 'little')
    return value


class Hinted(gdb.unwinder.Unwinder):
    """Finds callers as the node did. Most of their registers remain unknown."""

    def __init__(self, hints):
        super().__init__('coredump')
        self.callers = {(h['pc'], h.get('sp', 0)): h.get('caller', ()) for h in hints}
        self.lower = set()  # the frames after a switch to a stack with lower addresses

    def __call__(self, frame):
        pc, sp = frame.read_register('rip'), frame.read_register('rsp')
        here = (int(pc), int(sp))
        switched = self.callers.get(here) or here in self.lower
        operands = self.callers.get(here, self.callers.get((int(pc), 0)))
        if operands is None:
            return None
        # With debug information, gdb has tables that the node lacked.
        if not switched and gdb.find_pc_line(int(pc)).symtab:
            return None
        try:
            # gdb stops at a frame that is its own caller. Otherwise, it would invent callers.
            caller = tuple(evaluate(operand, frame) for operand in operands) or here
        except gdb.error:  # the core is truncated, or the frame is not one that the node has seen
            return None
        address = sp + 8
        if here in self.lower or caller[1] < int(sp):
            self.lower.add(caller[:2])
            address = gdb.Value(NOWHERE).cast(sp.type)
        info = frame.create_unwind_info(FrameId(address, pc, sp))
        for name, value in zip(CALLER, caller):
            info.add_saved_register(name, gdb.Value(value).cast(sp.type))
        if caller[1] == int(sp) + 8:  # it has saved none of these, so it has changed none
            for name in PRESERVED:
                value = frame.read_register(name)
                if not value.is_optimized_out:
                    info.add_saved_register(name, value)
        return info


def register(path):
    """Takes a file with a list of stacktrace.Hint in JSON."""
    with open(path) as file:
        gdb.unwinder.register_unwinder(None, Hinted(json.load(file)))
