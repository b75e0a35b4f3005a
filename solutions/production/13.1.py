# This only answers the exercise. For your own work, copy lessons/examples/tasks_invoices.py.
import logging

import celery
import redis

def application(rabbit_url, store_url, read):
    """Return a Celery application whose task "book" records each invoice exactly once."""
    # The check brings its own queue. lessons/examples/tasks_invoices.py also declares one that
    # keeps its dead letters, and sets time limits.
    app = celery.Celery("ledger", broker=rabbit_url)
    # A retry is a new message, which the broker must confirm before the original is acknowledged.
    app.conf.broker_transport_options = {"confirm_publish": True}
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
        retry_on_worker_lost=True,
        default_retry_delay=0,
        max_retries=8,
        acks_on_failure=False,  # The last failure goes to the queue's dead-letter exchange, if any.
        bind=True,
    )
    def book(task, invoice):
        try:
            amount = read(invoice)
            store.eval(add_once, 2, "amounts", "total", invoice, amount)
        except (redis.ConnectionError, redis.TimeoutError, ConnectionError, TimeoutError) as error:
            if isinstance(error, redis.AuthenticationError):
                # Waiting cannot repair a wrong password. We stop this worker, and the retry
                # keeps the invoice for the next one. Raising the error would reject every invoice.
                logging.error("Stopping the worker after %r", error)
                app.control.shutdown(destination=[task.request.hostname])
            # An outage is not the invoice's fault, so we always allow one more retry.
            retries = task.request.retries
            delay_s = min(2**retries, 60)
            raise task.retry(exc=error, countdown=delay_s, max_retries=retries + 1) from error
        except MemoryError as error:
            # A MemoryError that escapes from a task stops the whole worker.
            raise RuntimeError(f"{invoice} needs too much memory") from error

    return app
