"""Leaves the task's name to Celery, which puts the module's in front of it."""

import celery
import redis


def application(rabbit_url, store_url, read):
    app = celery.Celery(broker=rabbit_url)
    store = redis.Redis.from_url(store_url)

    def enter(invoice, amount):
        with store.pipeline() as pipe:
            while True:
                try:
                    pipe.watch("amounts")
                    if pipe.hexists("amounts", invoice):
                        return
                    pipe.multi()
                    pipe.hset("amounts", invoice, amount)
                    pipe.incrby("total", amount)
                    pipe.execute()
                    return
                except redis.WatchError:
                    continue  # somebody else has booked; look again

    @app.task(acks_late=True, retry_on_worker_lost=True, max_retries=6, default_retry_delay=1)
    def book(invoice):
        enter(invoice, read(invoice))

    return app
