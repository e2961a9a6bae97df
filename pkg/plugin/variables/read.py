# Copyright The coredump authors.
# SPDX-License-Identifier: Apache-2.0

# gdb runs this script in a crashed process. It only reads. It prints the variables of the selected
# frame and its callers, and those of the same functions in other threads, as a line of JSON.
import codecs
import gdb
import json
import re

CALLERS = 2  # of the crashed function
THREADS = 64  # that are searched for calls of the same functions
FRAMES = 40  # of each thread
CALLS = 64
POINTERS = 2  # that are followed from a variable
FIELDS = 24  # of a struct
VALUES = 300  # of a call
TEXT = 60  # characters of a string

# The source files of compilers and of the standard libraries, and libraries that are never part of a
# program.
TOOLCHAIN = re.compile(r'/rustc/|library/(std|core|alloc|panic_)|/usr/include/|/usr/lib/|\.\.?/(.*/)?(sysdeps|csu)/|.*(/rustlib/src/|/include/c\+\+/)')
SYSTEM = re.compile(r'.*/(ld|lib(c|m|dl|rt|pthread|gcc_s|stdc\+\+|c\+\+|c\+\+abi))[-.]')

# The registers that functions preserve, on amd64 and arm64.
PRESERVED = re.compile(r'rbx|rbp|rsp|r1[2-5]|x19|x2\d|sp|d8|d9|d1[0-5]')


class Unknown(Exception):
    """A value that the debug information does not describe, or that is no text."""


def memory(address, length):
    return bytes(gdb.selected_inferior().read_memory(address, length))


def text(data):
    """Returns the quoted beginning of a string. Memory that is no text was probably never written."""
    try:
        s = codecs.getincrementaldecoder('utf-8')().decode(data)  # data can end within a character
    except UnicodeError:
        raise Unknown
    if not all(c.isprintable() or c in '\t\r\n' for c in s):
        raise Unknown
    return json.dumps(s[:TEXT]) + ('...' if len(s) > TEXT else '')


def chars(address):
    """Returns the string at an address that ends with a zero."""
    data = b''
    while 0 not in data and len(data) <= 4 * TEXT:
        end = address + len(data)
        data += memory(end, 16 - end % 16)  # within a page, because the next one can be missing
    return text(data.split(b'\0')[0])


def string(pointer, length):
    """Returns the string at a pointer that has a length."""
    return text(memory(int(pointer), min(int(length), 4 * TEXT + 1)) if length else b'')


def first(value, code):
    """Returns the first field of a struct, or of its fields, with a type such as TYPE_CODE_PTR."""
    t = value.type.strip_typedefs()
    if t.code == code:
        return value
    if t.code == gdb.TYPE_CODE_STRUCT:
        for f in t.fields():
            if hasattr(f, 'bitpos'):
                found = first(value[f], code)
                if found is not None:
                    return found
    return None


def readable(address):
    try:
        return bool(memory(address, 1))
    except gdb.MemoryError:
        return False


class Values(dict):
    """The values of variables and their fields, by expressions such as order->customer.id."""

    def add(self, name, value, pointers=POINTERS):
        try:
            if not value.is_optimized_out and len(self) < VALUES:
                self.add_type(name, value, value.type.strip_typedefs(), pointers)
        except (gdb.error, Unknown, OverflowError, ValueError):
            pass

    def add_type(self, name, value, t, pointers):
        if t.code in (gdb.TYPE_CODE_REF, gdb.TYPE_CODE_RVALUE_REF):
            self.add(name, value.referenced_value(), pointers)
        elif t.code == gdb.TYPE_CODE_PTR:
            self.add_pointer(name, value, t.target().strip_typedefs(), pointers)
        elif t.code == gdb.TYPE_CODE_STRUCT:
            self.add_struct(name, value, t, pointers)
        elif t.code == gdb.TYPE_CODE_ARRAY:
            if t.target().strip_typedefs().sizeof == 1 and value.address is not None:
                data = memory(int(value.address), min(t.sizeof, 4 * TEXT))
                if 0 in data:
                    self[name] = text(data.split(b'\0')[0])
        elif t.code in (gdb.TYPE_CODE_INT, gdb.TYPE_CODE_CHAR):
            self[name] = str(int(value))
        elif t.code in (gdb.TYPE_CODE_FLT, gdb.TYPE_CODE_BOOL, gdb.TYPE_CODE_ENUM):
            self[name] = str(value)

    def add_pointer(self, name, value, target, pointers):
        address = int(value)
        if address == 0:
            self[name] = 'NULL'
        elif not readable(address):
            self[name] = 'invalid pointer'
        elif target.code in (gdb.TYPE_CODE_INT, gdb.TYPE_CODE_CHAR) and target.sizeof == 1:
            self[name] = chars(address)
        else:
            self[name] = 'pointer'
            if pointers > 0 and target.code in (gdb.TYPE_CODE_STRUCT, gdb.TYPE_CODE_PTR):
                separator = '->' if target.code == gdb.TYPE_CODE_STRUCT else '[0]'
                self.add(name + separator, value.dereference(), pointers - 1)

    def add_struct(self, name, value, t, pointers):
        tag = t.name or ''
        plain = name[:-2] if name.endswith('->') else name
        if re.match(r'std::(__cxx11::)?basic_string<char', tag):
            self[plain] = string(first(value, gdb.TYPE_CODE_PTR), value['_M_string_length'])
        elif re.match(r'std::vector<(?!bool)', tag):
            v = value['_M_impl']
            self[plain + '.size()'] = str(int(v['_M_finish'] - v['_M_start']))
        elif re.match(r'std::(unique|shared)_ptr<', tag):
            self.add(plain, first(value, gdb.TYPE_CODE_PTR), pointers)
        elif tag.startswith('std::optional<'):
            v = value['_M_payload']
            self[plain] = 'nullopt'
            if v['_M_engaged']:
                self.update({plain: 'a value'})
                self.add(plain, v['_M_payload']['_M_value'], pointers)
        elif re.match(r'std::(map|set)<', tag):
            self[plain + '.size()'] = str(int(value['_M_t']['_M_impl']['_M_node_count']))
        elif tag == '&str':
            self[plain] = string(value['data_ptr'], value['length'])
        elif tag == 'alloc::string::String':
            v = value['vec']
            self[plain] = string(first(v['buf'], gdb.TYPE_CODE_PTR), v['len'])
        elif tag.startswith('alloc::vec::Vec<'):
            self[plain + '.len()'] = str(int(value['len']))
        elif tag.startswith('&['):
            self[plain + '.len()'] = str(int(value['length']))
        elif len(t.fields()) == 2 and t.fields()[0].name is None and t.fields()[0].artificial:  # enum in Rust
            variant = t.fields()[1]
            self[plain] = variant.name
            fields = value[variant].type.fields()
            if len(fields) == 1 and fields[0].name == '__0':
                self.add(plain, value[variant][fields[0]], pointers)
        elif not re.match(r'std::|core::|alloc::|hashbrown::|__gnu_cxx::', tag):
            for f in t.fields()[:FIELDS]:
                if f.name and hasattr(f, 'bitpos') and not f.name.startswith('_vptr'):
                    separator = '' if name.endswith('->') else '.'
                    self.add(name if f.is_base_class else name + separator + f.name, value[f], pointers)


def is_preserved(frame, symbol):
    """Reports whether the value of a variable is known. A function that was called can overwrite some
    registers, but the debug information of clang and rustc does not say so."""
    callee = frame.newer()
    while callee and callee.type() == gdb.INLINE_FRAME:
        callee = callee.newer()
    if not callee or callee.type() == gdb.SIGTRAMP_FRAME:
        return True
    places = gdb.execute('info address ' + symbol.name, to_string=True)
    ranges = re.split(r'Range (0x[0-9a-f]+)-(0x[0-9a-f]+): ', places)
    for start, end, place in zip(ranges[1::3], ranges[2::3], ranges[3::3]):
        if int(start, 16) <= frame.pc() - 1 < int(end, 16):
            places = place
    places = re.sub(r'DW_OP_(GNU_)?entry_value\n.*', '', places)  # registers before the call
    return all(PRESERVED.fullmatch(r) for r in re.findall(r'\$(\w+)', places))


def read(frame, arguments=True):
    """Returns the arguments or the local variables of a call."""
    values = Values()
    frame.select()  # gdb formats values in the language of the selected frame
    line = frame.find_sal().line
    block = frame.block()
    while block and not block.is_static and not block.is_global:
        for s in block:
            fresh = s.is_variable and s.line >= line  # not yet initialized
            if s.is_argument == arguments and s.is_variable != arguments and s.name not in values and not fresh:
                if s.addr_class != gdb.SYMBOL_LOC_STATIC:
                    try:
                        if is_preserved(frame, s):
                            values.add(s.name, s.value(frame))
                    except gdb.error:
                        pass
        if block.function:
            break
        block = block.superblock
    return values


def is_own(frame):
    """Reports whether a function belongs to the program, and has debug information."""
    f, source = frame.function(), frame.find_sal().symtab
    return bool(f and source and not TOOLCHAIN.match(source.filename) and not re.match(r'<?(std|core|alloc)::', f.name) and
                not SYSTEM.match(gdb.solib_name(frame.pc()) or ''))


def own_calls(frame):
    """Returns the functions of the program among a frame and its callers."""
    own, n = [], 0
    while frame and n < FRAMES:
        if is_own(frame):
            own.append(frame)
        frame, n = frame.older(), n + 1
    return own


def main():
    crashed, frames, places, calls = gdb.selected_thread(), [], {}, []
    innermost = [(f.name(), f.pc()) for f in own_calls(gdb.newest_frame())[:1]]
    for f in own_calls(gdb.selected_frame()):
        if len(frames) <= CALLERS and f.name() not in places:
            places[f.name()] = f.pc()
            frames.append({'function': f.name(), 'file': f.find_sal().symtab.filename, 'line': f.find_sal().line,
                           'arguments': read(f), 'locals': read(f, False)})
    threads = [t for t in gdb.selected_inferior().threads() if t.num != crashed.num]
    for t in threads[:THREADS]:
        t.switch()
        own = own_calls(gdb.newest_frame())
        if own and (own[0].name(), own[0].pc()) in innermost:
            continue  # this thread crashes, too
        unread = set(places)  # a recursion counts once, as in the crashed thread
        for f in own:
            if f.name() in unread and len(calls) < CALLS:
                unread.remove(f.name())
                # Another place in the function has other values of local variables.
                same = f.pc() == places[f.name()]
                calls.append({'thread': t.num, 'function': f.name(), 'line': f.find_sal().line,
                              'arguments': read(f), 'locals': read(f, False) if same else {}})
    print('\ncompare: ' + json.dumps({'frames': frames, 'calls': calls}))


main()
