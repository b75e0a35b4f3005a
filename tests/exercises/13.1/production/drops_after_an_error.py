"""Retries after a crash but not after an exception, so an outage of Redis loses invoices."""

import celery
import redis


def application(rabbit_url, store_url, read):
    """Return a Celery application whose task "book" records each invoice exactly once."""
    add_once = """
        if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then
            redis.call('INCRBY', KEYS[2], ARGV[2])
        end"""
    app = celery.Celery("ledger", broker=rabbit_url)
    store = redis.Redis.from_url(store_url)

    @app.task(
        name="book",
        acks_late=True,
        retry_on_worker_lost=True,
        max_retries=3,
        default_retry_delay=0,
    )
    def book(invoice):
        amount = read(invoice)
        store.eval(add_once, 2, "amounts", "total", invoice, amount)

    return app
