"""Knows a repeat by the task's id instead of the invoice: when two workers have the same invoice from two calls, both
add it to the total.
"""

import celery
import redis

BOOK = """
if redis.call('SADD', 'tasks', ARGV[1]) == 1 then
    redis.call('HSET', 'amounts', ARGV[2], ARGV[3])
    redis.call('INCRBY', 'total', ARGV[3])
end
"""


def application(rabbit_url, store_url, read):
    app = celery.Celery("ledger", broker=rabbit_url, backend=store_url)
    store = redis.Redis.from_url(store_url)

    @app.task(name="book", bind=True, acks_late=True, retry_on_worker_lost=True, max_retries=4, default_retry_delay=1)
    def book(self, invoice):
        store.eval(BOOK, 0, self.request.id, invoice, read(invoice))

    return app
