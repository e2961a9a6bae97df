"""Fills 1 GiB, prints 0, and computes until its input ends. It then prints how often it has stopped or
waited meanwhile. The kernel counts both as voluntary context switches."""
import gc, resource, select, sys


class Link:
    def __init__(self, text, rest):
        self.text = text
        self.rest = rest


def usage():
    return resource.getrusage(resource.RUSAGE_SELF)


def resident():
    return int(open("/proc/self/statm").read().split()[1]) * resource.getpagesize()


gc.disable()
HELD = {}
while resident() < 1 << 30:
    for i in range(10_000):
        if sys.argv[1] == "dict":
            HELD[str(len(HELD))] = {"id": i, "tags": [str(i)], "text": str(i).ljust(300)}
        else:
            HELD = Link(str(i).ljust(6000), HELD)
select.select([0], [], [], 0)
print(0, flush=True)
before = usage().ru_nvcsw
while not select.select([0], [], [], 0)[0]:
    pass
print(usage().ru_nvcsw - before, flush=True)
