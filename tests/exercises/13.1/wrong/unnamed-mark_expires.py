"""The invoices that are booked are remembered for ten minutes."""

import celery
import redis

BOOK = """
if redis.call('SET', 'booked:' .. ARGV[1], 1, 'NX', 'EX', 600) then
    redis.call('HSET', 'amounts', ARGV[1], ARGV[2])
    redis.call('INCRBY', 'total', ARGV[2])
end"""


def application(rabbit_url, store_url, read):
    app = celery.Celery("ledger", broker=rabbit_url)
    store = redis.Redis.from_url(store_url)

    @app.task(name="book", acks_late=True, retry_on_worker_lost=True, default_retry_delay=0)
    def book(invoice):
        store.eval(BOOK, 0, invoice, read(invoice))

    return app
