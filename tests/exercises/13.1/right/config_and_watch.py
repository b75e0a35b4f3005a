"""Settings in the application's configuration; books by WATCH and MULTI, and gives up after the third dead child."""

import celery
import redis


def application(rabbit_url, store_url, read):
    app = celery.Celery("books", broker=rabbit_url)
    app.conf.update(
        task_acks_late=True,
        task_retry_on_worker_lost=True,
        worker_prefetch_multiplier=1,
        task_annotations={"book": {"default_retry_delay": 0.5, "max_retries": 2}},
    )
    store = redis.Redis.from_url(store_url)

    @app.task(name="book")
    def book(invoice):
        amount = read(invoice)

        def once(pipe):
            if not pipe.hexists("amounts", invoice):
                pipe.multi()
                pipe.hset("amounts", invoice, amount)
                pipe.incrby("total", amount)

        store.transaction(once, "amounts")

    return app
