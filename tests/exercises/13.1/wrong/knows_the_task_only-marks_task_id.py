"""Knows repeats by the task's id and not by the invoice: an invoice that is sent twice is added twice."""

import celery
import redis

BOOK = """
if redis.call('SADD', KEYS[3], ARGV[3]) == 1 then
    redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
    redis.call('INCRBY', KEYS[2], ARGV[2])
end
"""


def application(rabbit_url, store_url, read):
    app = celery.Celery("books", broker=rabbit_url)
    store = redis.Redis.from_url(store_url)

    @app.task(name="book", bind=True, acks_late=True, retry_on_worker_lost=True, default_retry_delay=1, max_retries=5)
    def book(self, invoice):
        store.eval(BOOK, 3, "amounts", "total", "seen", invoice, read(invoice), self.request.id)

    return app
