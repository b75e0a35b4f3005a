"""Gives the task back to the broker when a child dies, and counts its unfinished starts in Redis; gives up after
nine."""

import celery
import redis

BOOK = """
if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then
    redis.call('INCRBY', KEYS[2], ARGV[2])
end
"""


def application(rabbit_url, store_url, read):
    app = celery.Celery("books", broker=rabbit_url)
    store = redis.Redis.from_url(store_url)

    @app.task(name="book", bind=True, acks_late=True, reject_on_worker_lost=True)
    def book(self, invoice):
        starts = f"starts:{self.request.id}"
        if store.incr(starts) <= 9:
            store.eval(BOOK, 2, "amounts", "total", invoice, read(invoice))
        store.delete(starts)

    return app
