"""The total is made anew from all amounts, in Python, and then written."""

import celery
import redis


def application(rabbit_url, store_url, read):
    app = celery.Celery("ledger", broker=rabbit_url)
    store = redis.Redis.from_url(store_url, decode_responses=True)

    @app.task(name="book", acks_late=True, retry_on_worker_lost=True, default_retry_delay=1, max_retries=5)
    def book(invoice):
        store.hset("amounts", invoice, read(invoice))
        store.set("total", sum(int(amount) for amount in store.hvals("amounts")))

    return app
