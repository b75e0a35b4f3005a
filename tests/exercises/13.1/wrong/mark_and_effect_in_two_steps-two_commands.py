"""HSETNX, then INCRBY, as two commands: a death between them leaves the total short for good."""

import celery
import redis


def application(rabbit_url, store_url, read):
    app = celery.Celery("books", broker=rabbit_url)
    store = redis.Redis.from_url(store_url)

    @app.task(name="book", acks_late=True, retry_on_worker_lost=True, default_retry_delay=1, max_retries=5)
    def book(invoice):
        amount = read(invoice)
        if store.hsetnx("amounts", invoice, amount):
            store.incrby("total", amount)

    return app
