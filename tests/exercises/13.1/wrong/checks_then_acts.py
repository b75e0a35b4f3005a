import celery
import redis


def application(rabbit_url, store_url, read):
    app = celery.Celery("ledger", broker=rabbit_url)
    store = redis.Redis.from_url(store_url)

    @app.task(name="book", acks_late=True, retry_on_worker_lost=True, default_retry_delay=0)
    def book(invoice):
        amount = read(invoice)
        if not store.hexists("amounts", invoice):
            with store.pipeline(transaction=True) as both:
                both.hset("amounts", invoice, amount)
                both.incrby("total", amount)
                both.execute()

    return app
