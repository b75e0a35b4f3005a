"""A lost task goes back to the broker, and the ledger counts how often it was tried; a watched transaction books it."""

import celery
import redis


def application(rabbit_url, store_url, read):
    app = celery.Celery(broker=rabbit_url)
    app.conf.update(task_acks_late=True, task_reject_on_worker_lost=True, worker_prefetch_multiplier=1)
    store = redis.Redis.from_url(store_url)

    @app.task(name="book")
    def book(invoice):
        if store.hincrby("tries", invoice, 1) > 5:
            store.sadd("given up", invoice)
            return
        amount = read(invoice)

        def once(pipe):
            booked = pipe.hexists("amounts", invoice)
            pipe.multi()
            if not booked:
                pipe.hset("amounts", invoice, amount)
                pipe.incrby("total", amount)

        store.transaction(once, "amounts")

    return app
