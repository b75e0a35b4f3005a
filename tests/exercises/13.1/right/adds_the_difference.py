"""Overwrites the amount and adds only the difference to the total, in one script; sends retries with confirms."""

import celery
import redis

BOOK = """
local old = tonumber(redis.call('HGET', KEYS[1], ARGV[1]) or '0')
redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
return redis.call('INCRBY', KEYS[2], string.format('%d', tonumber(ARGV[2]) - old))
"""


def application(rabbit_url, store_url, read):
    app = celery.Celery("books")
    app.conf.broker_url = rabbit_url
    app.conf.broker_transport_options = {"confirm_publish": True}
    app.conf.task_acks_late = True

    def book(invoice):
        amount = read(invoice)
        redis.Redis.from_url(store_url).eval(BOOK, 2, "amounts", "total", invoice, amount)

    app.task(book, name="book", retry_on_worker_lost=True, default_retry_delay=1.5, max_retries=4)
    return app
