"""Sets both reject and retry, retries at once, skips the reading of what is booked, and books by a registered
script."""

import celery
import redis

BOOK = """
if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then
    redis.call('INCRBY', KEYS[2], ARGV[2])
end
"""


def application(rabbit_url, store_url, read):
    app = celery.Celery("books", broker=rabbit_url, backend=store_url)
    store = redis.Redis.from_url(store_url, decode_responses=True)
    once = store.register_script(BOOK)

    @app.task(
        name="book",
        acks_late=True,
        reject_on_worker_lost=True,
        retry_on_worker_lost=True,
        default_retry_delay=0,
        ignore_result=True,
    )
    def book(invoice):
        if not store.hexists("amounts", invoice):
            once(keys=["amounts", "total"], args=[invoice, read(invoice)])

    return app
