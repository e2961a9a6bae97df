# Copyright The coredump authors.
# SPDX-License-Identifier: Apache-2.0

# No register survives a call in Go, but its unwind tables do not say so. gdb then prints the
# registers of the innermost frame as the variables of its callers. The same happens in Rust, with
# the registers that a function does not have to save.

import collections

import gdb
import gdb.unwinder

FRAMES = 64  # a register that is unknown in one frame is unknown in its callers

FrameId = collections.namedtuple('FrameId', 'sp pc')
# The instruction, stack and frame pointers, a register that no function saves, and the others that
# survive a call in Rust.
Registers = collections.namedtuple('Registers', 'pc sp fp scratch saved')
REGISTERS = {
    'i386:x86-64': Registers('rip', 'rsp', 'rbp', 'rax', ('rbx', 'r12', 'r13', 'r14', 'r15')),
    'aarch64': Registers('pc', 'sp', 'x29', 'x0', tuple('x%d' % n for n in range(19, 29))),
}


class Forgetful(gdb.unwinder.Unwinder):
    """Finds the callers that gdb has found before, without their other registers."""

    def __init__(self, names):
        super().__init__('coredump-go')
        self.names = names
        self.surviving = {'.go': names[:3], '.rs': names[:3] + names.saved}  # by the end of the source's name
        self.callers = {}  # the registers by their names, for the place of each callee

    def place(self, frame):
        return int(frame.read_register(self.names.pc)), int(frame.read_register(self.names.sp))

    def __call__(self, frame):
        caller = self.callers.get(self.place(frame))
        if not caller:
            return None
        info = frame.create_unwind_info(FrameId(caller[self.names.sp], frame.read_register(self.names.pc)))
        for name, value in caller.items():
            info.add_saved_register(name, value)
        return info

    def add_stack(self, frame):
        """Notes the callers in Go and Rust that have inherited registers."""
        for _ in range(FRAMES):
            caller = frame.older()
            if not caller:
                return
            source = caller.find_sal().symtab
            surviving = source and self.surviving.get(source.filename[-3:])
            if surviving and frame.type() == gdb.NORMAL_FRAME and not caller.read_register(self.names.scratch).is_optimized_out:
                values = {name: caller.read_register(name) for name in surviving}
                self.callers[self.place(frame)] = {  # copies, which outlive the frame
                    name: gdb.Value(int(v)).cast(v.type) for name, v in values.items() if not v.is_optimized_out
                }
            frame = caller


def register():
    """Reads all stacks. It returns False if gdb can still print stale registers."""
    selected = gdb.selected_thread()
    is_rust = gdb.convenience_variable('coredump_rust') is not None
    if not selected or not (is_rust or gdb.lookup_global_symbol('runtime.main')):
        return True
    names = REGISTERS.get(gdb.newest_frame().architecture().name())
    if not names:
        return False
    unwinder = Forgetful(names)
    for thread in gdb.selected_inferior().threads():
        thread.switch()
        try:
            unwinder.add_stack(gdb.newest_frame())
        except gdb.error:  # the core lacks the rest of the stack
            pass
    selected.switch()
    gdb.unwinder.register_unwinder(None, unwinder)
    gdb.invalidate_cached_frames()
    return True


gdb.set_convenience_variable('coredump_go', int(register()))
