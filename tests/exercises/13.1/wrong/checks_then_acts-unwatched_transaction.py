"""Looks whether it is booked, then books in a transaction without WATCH: two workers both add to the total."""

import celery
import redis


def application(rabbit_url, store_url, read):
    app = celery.Celery("books", broker=rabbit_url)
    store = redis.Redis.from_url(store_url)

    @app.task(name="book", acks_late=True, retry_on_worker_lost=True, default_retry_delay=1, max_retries=5)
    def book(invoice):
        amount = read(invoice)
        if not store.hexists("amounts", invoice):
            store.pipeline().hset("amounts", invoice, amount).incrby("total", amount).execute()

    return app
