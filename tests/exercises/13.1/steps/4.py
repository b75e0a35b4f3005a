import celery
import redis

def application(rabbit_url, store_url, read):
    """Return a Celery application whose task "book" records each invoice exactly once."""
    app = celery.Celery("ledger", broker=rabbit_url)
    store = redis.Redis.from_url(store_url)

    # Redis does not roll back, so the write that can reject the amount comes first.
    add_once = """
        if redis.call('HEXISTS', KEYS[1], ARGV[1]) == 0 then
            redis.call('INCRBY', KEYS[2], ARGV[2])
            redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
        end"""

    @app.task(
        name="book",
        acks_late=True,
        reject_on_worker_lost=True,
    )
    def book(invoice):
        amount = read(invoice)
        store.eval(add_once, 2, "amounts", "total", invoice, amount)

    return app
