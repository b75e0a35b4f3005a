"""Marks the invoice as taken before it reads: after a death the second try finds the mark, and nothing is booked."""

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

    @app.task(name="book", acks_late=True, retry_on_worker_lost=True, default_retry_delay=1, max_retries=5)
    def book(invoice):
        if store.sadd("taken", invoice):
            store.eval(BOOK, 2, "amounts", "total", invoice, read(invoice))

    return app
