import celery
import redis

ADD_ONCE = """
if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then redis.call('INCRBY', KEYS[2], ARGV[2]) end"""


def application(rabbit_url, store_url, read):
    app = celery.Celery("ledger", broker=rabbit_url, backend=store_url)
    store = redis.Redis.from_url(store_url)

    @app.task
    def amount_of(invoice):
        return read(invoice)

    @app.task(name="book", acks_late=True, retry_on_worker_lost=True, default_retry_delay=0)
    def book(invoice):
        store.eval(ADD_ONCE, 2, "amounts", "total", invoice, amount_of.delay(invoice).get(timeout=5))

    return app
