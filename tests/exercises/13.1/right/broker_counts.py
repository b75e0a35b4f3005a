"""A quorum queue counts the deliveries, and drops what came too often; booked before it is read, it is not read."""

import celery
import kombu
import redis

BOOK = """
if redis.call('HEXISTS', 'amounts', ARGV[1]) == 1 then return end
redis.call('HSET', 'amounts', ARGV[1], ARGV[2])
redis.call('INCRBY', 'total', ARGV[2])
"""


def application(rabbit_url, store_url, read):
    app = celery.Celery("ledger", broker=rabbit_url)
    limit = {"x-queue-type": "quorum", "x-delivery-limit": 6}
    app.conf.task_queues = [kombu.Queue(name, queue_arguments=limit) for name in ("invoices", "invoices-b")]
    store = redis.Redis.from_url(store_url)
    book_it = store.register_script(BOOK)

    @app.task(name="book", acks_late=True, reject_on_worker_lost=True)
    def book(invoice):
        if not store.hexists("amounts", invoice):
            book_it(args=[invoice, read(invoice)])

    return app
