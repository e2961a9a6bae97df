"""python libraries.py NAME MIB: like leaks.py, with other libraries."""
import itertools, os, sys, time


def rss():
    return next(int(l.split()[1]) for l in open("/proc/self/status") if l.startswith("RssAnon")) >> 10


def blob(n):
    return os.urandom(n // 2).hex()


def requests(every):
    """Yields numbers quickly until the process is large enough, and then slowly."""
    numbers = itertools.count()
    for i in numbers:
        yield i
        if i % every == 0 and rss() >= int(sys.argv[2]):
            break
    print("ready", flush=True)
    for i in numbers:
        yield i
        time.sleep(0.2)


def sqlalchemy_session():  # it never commits
    from sqlalchemy import Column, Integer, String, create_engine, orm

    class Order(orm.declarative_base()):
        __tablename__ = "orders"
        id = Column(Integer, primary_key=True)
        text = Column(String)

    session = orm.Session(create_engine("sqlite://"))
    for i in requests(500):
        session.add(Order(id=i, text=blob(1500)))


class Report:
    def __init__(self):
        self.batches = []


def pandas_batches():
    import numpy, pandas

    report = Report()
    for i in requests(5):
        report.batches.append(pandas.DataFrame({"price": numpy.random.rand(2000), "user": [blob(80) for _ in range(2000)]}))


TITLES = {}


def soup_titles():  # each title refers to its whole document
    import bs4

    for i in requests(5):
        page = "<title>shop</title>" + "".join(f"<p class='a'>{blob(3000)}</p>" for _ in range(100))
        TITLES[f"SECRET{i}"] = bs4.BeautifulSoup(page, "html.parser").title.string


def ttl_cache():
    import cachetools

    @cachetools.cached(cachetools.TTLCache(maxsize=10**9, ttl=86400))
    def profile(user):
        return {"name": user, "avatar": os.urandom(2000)}

    for i in requests(500):
        profile(f"SECRET{i}")


def networkx_graph():
    import networkx

    visits = networkx.DiGraph()
    for i in requests(500):
        visits.add_edge(f"SECRET{i // 5}", f"SECRET{i}", agent=blob(600))


def busy_stack():  # its calls change all the time
    def work(depth):
        return sum(map(work, range(depth))) + len(sorted(str(2**depth)))

    rows = [blob(1 << 20) for _ in range(int(sys.argv[2]) // 4)]
    print("ready", flush=True)
    while True:
        work(8)


globals()[sys.argv[1]]()
