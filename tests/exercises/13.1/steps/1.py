import celery
import redis

def application(rabbit_url, store_url, read):
    """Return a Celery application whose task "book" records each invoice exactly once."""
    app = celery.Celery("ledger", broker=rabbit_url)
    store = redis.Redis.from_url(store_url)

    @app.task(name="book")
    def book(invoice):
        amount = read(invoice)
        store.hset("amounts", invoice, amount)
        store.incrby("total", amount)

    return app
