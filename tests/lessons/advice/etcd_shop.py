"""A shop that follows the advice on etcd in lessons 00, 08, 09, 10 and 14. Each part knows all members' addresses."""

import contextlib
import itertools
import threading
import time

from labsupport.services import etcd_client as etcd
from tests.support.waiting import LIMIT_S


def read_balance(url):
    """Return the balance, and the revision at which it last changed."""
    for found in etcd.ask(url, "kv/range", key=etcd.coded("balance")).get("kvs", ()):
        return int(etcd.text(found["value"])), int(found["mod_revision"])
    return 0, 0


def write_if_unchanged(url, revision, values, absent=()):
    """Atomically write `values` if the balance is still at `revision`, and no key in `absent` exists."""
    conditions = [{"key": etcd.coded("balance"), "target": "MOD", "mod_revision": revision}]
    conditions += [{"key": etcd.coded(key), "target": "CREATE", "create_revision": 0} for key in absent]
    writes = [{"request_put": {"key": etcd.coded(key), "value": etcd.coded(value)}} for key, value in values.items()]
    return etcd.ask(url, "kv/txn", compare=conditions, success=writes).get("succeeded", False)


def book_once(url, event, amount):
    """Add `amount` to the balance and put `event` into the outbox, unless an earlier attempt has done so."""
    request_key = f"requests/{event}"
    while etcd.get(url, request_key) is None:
        balance, revision = read_balance(url)
        values = {"balance": str(balance + amount), request_key: str(amount), f"outbox/{event}": event}
        write_if_unchanged(url, revision, values, absent=[request_key])


class Shop:
    def __init__(self, urls):
        self.urls = urls
        self.preferred_url = urls[0]
        self.closing = threading.Event()
        self.errors = []
        self.acknowledged = {}
        self.published = set()  # This stands for a broker with an idempotent consumer.
        self.cache = {}

    def retry(self, request, *arguments):
        """Send a request to one member after another until it succeeds."""
        deadline = time.monotonic() + LIMIT_S
        url = self.preferred_url
        while True:
            try:
                result = request(url, *arguments)
                self.preferred_url = url
                return result
            except OSError as error:
                self.errors.append(error)
                if self.closing.wait(0.1) or time.monotonic() > deadline:
                    raise
            url = self.urls[(self.urls.index(url) + 1) % len(self.urls)]

    def serve(self, customer, leaving):
        """Pay for orders, and refund a part of each one."""
        for number in itertools.count(1):
            for kind, amount in (("paid", 10), ("refunded", -3)):
                event = f"{customer}-{number}-{kind}"
                self.retry(book_once, event, amount)
                self.acknowledged[event] = amount
            if leaving.wait(0.1):
                return

    def relay(self, url):
        """Publish a batch of events, and delete each one afterward."""
        pending, _ = etcd.read(url, "outbox/")
        for key, event in itertools.islice(pending.items(), 10):
            self.published.add(event)
            etcd.delete(url, key)

    def mirror(self):
        """Keep the cache equal to the stored requests until the shop closes."""
        for url in itertools.cycle(self.urls):
            with contextlib.suppress(OSError, etcd.Compacted):
                self.cache, revision = etcd.read(url, "requests/")
                watch = etcd.changes(url, "requests/", revision + 1, idle_timeout_s=5, require_leader=True)
                for _, key, value in watch:
                    self.cache[key] = value
            if self.closing.wait(0.1):
                return
