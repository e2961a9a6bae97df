"""Prints the addresses of the symbols in its arguments. For each line of input, it then stores the
result of that function in HELD, and prints a line. Most results hold 12 MB."""
import array, collections, ctypes, functools, gc, queue, sys, threading, types

N = 600
def blob(size=20_000): return "SECRET".ljust(size)
def blobs(n=N, size=20_000): return [blob(size) for _ in range(n)]
def keyed(n=N, size=20_000): return {f"SECRET{i}": blob(size) for i in range(n)}

class Box:
    def __init__(self, content, other=None): self.content = content; self.other = other

class Slots:
    __slots__ = ("unused", "slot")
    def __init__(self, content): self.slot = content

def closure(content): return lambda: content

@types.coroutine
def pause(): yield

async def inner(make):
    rows = make()
    await pause()

async def outer(make): await inner(make)

def coroutine(make=blobs):
    c = outer(make)
    c.send(None)
    return c

def simple_queue(items=None):
    q = queue.SimpleQueue()
    for item in items or blobs(): q.put(item)
    return q

def number_keys(): return dict(enumerate(blobs()))
def frozen(): return frozendict(keyed()) if sys.version_info >= (3, 15) else keyed()
def ordered(): return collections.OrderedDict(keyed())
def deque(): return collections.deque(blobs(N + 70), N)
def texts(): return {blob() + str(i) for i in range(N)}  # their hashes do not depend on addresses
def wide_text(): return tuple("€" * n for n in [10_000] * N)
def buffer(): return bytearray(b"x") * (N * 20_000)
def arrays(): return [array.array("d", [1]) * 2500 for _ in range(N)]
def two(): return Box(blobs(400), keyed(200))
def default_argument(): return lambda cache=blobs(): cache
def coroutines(): return [coroutine(blob) for _ in range(N)]
def one_large_entry(): return {f"SECRET{i}": blobs(N if i == 77 else 0) for i in range(100)}

class Text(str): pass

def text_subclass():
    text = Text(blob())
    text.document = blobs()
    return text

def with_dict():
    box = Box(blobs())
    vars(box)
    return box

def named_in_inner_function():
    box = Box(None)
    def fill(): box.only_here = blobs()
    fill()
    return box

def data_as_name():
    box = Box(None)
    setattr(box, "SECRET" + str(N), blobs())
    return box

def bounded_cache():
    cached = functools.lru_cache(10 * N)(lambda i: blob())
    for i in range(N): cached(i)
    return cached

def thread_local():
    local = threading.local()
    local.rows = blobs()
    return local

def traceback():
    error = ValueError("SECRET")
    def handle(body): raise error
    for _ in range(N):
        try: handle(blob())
        except ValueError: pass
    return error

def chain():
    head = None
    for b in blobs(): head = Box(b, head)
    return head

def linked_entries():
    entries = [Box(b) for b in blobs()]
    for a, b in zip(entries, entries[1:]): a.other = b; b.previous = a
    return entries

# These hold little memory, but a sample that is only multiplied suggests 12 MB.
def shared_by_all(): return [Box(shared) for shared in [Box(blob())] * N]
def shared_by_some(): return [Box(shared) for shared in [Slots(b) for b in blobs(500, 2000)] * 12]
def exception_in_sample(): return [blob(1_500_000 if i == 41 else 10) for i in range(64)]

def garbage():
    box = Box(blobs())
    box.other = box

def everything():
    def make():
        class Holder: content = Box(Slots(keyed(200, 60_000)))
        return collections.deque([{closure(simple_queue([({1: Holder},)]))}])
    return coroutine(make)

def in_call():
    rows = blobs()
    keep = lambda: rows
    print(flush=True)
    sys.stdin.readline()

gc.disable()
print(*(ctypes.cast(getattr(ctypes.pythonapi, name, None), ctypes.c_void_p).value or 0 for name in sys.argv[1:]), flush=True)
for line in sys.stdin:
    HELD = None
    HELD = globals()[line.strip()]()
    print(flush=True)
