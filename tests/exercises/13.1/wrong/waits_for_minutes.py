import celery
import redis

ADD_ONCE = """
if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then redis.call('INCRBY', KEYS[2], ARGV[2]) end"""


def application(rabbit_url, store_url, read):
    app = celery.Celery("ledger", broker=rabbit_url)
    store = redis.Redis.from_url(store_url)

    @app.task(name="book", acks_late=True, retry_on_worker_lost=True)
    def book(invoice):
        store.eval(ADD_ONCE, 2, "amounts", "total", invoice, read(invoice))

    return app
