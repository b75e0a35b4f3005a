import celery
import redis
from kombu import Exchange, Queue

def application(rabbit_url, store_url, read):
    """Return a Celery application whose task "book" records each invoice exactly once."""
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
        autoretry_for=(redis.RedisError, OSError),
        retry_backoff=True,
        max_retries=8,
        acks_on_failure=False,  # The last failure goes to the queue's dead-letter exchange, if any.
    )
    def book(invoice):
        amount = read(invoice)
        store.eval(add_once, 2, "amounts", "total", invoice, amount)

    return app

def production_application(rabbit_url, store_url, read):
    """Return the application with the settings and queues that keep it from losing a task.

    Call this function in producers and workers. The check calls `application`, because it brings
    its own queue.
    """
    app = application(rabbit_url, store_url, read)
    app.conf.update(
        broker_transport_options={"confirm_publish": True},
        task_acks_late=True,
        task_retry_on_worker_lost=True,
        task_acks_on_failure=False,
        task_acks_on_timeout=False,
        task_soft_time_limit=240,  # Allow enough seconds for your longest task.
        task_time_limit=300,
        worker_prefetch_multiplier=1,
        task_default_queue="tasks",
        task_create_missing_queues=False,  # Such queues would not dead-letter.
    )
    arguments = {
        "x-queue-type": "quorum",
        "x-overflow": "reject-publish",  # The next setting requires this one.
        "x-dead-letter-strategy": "at-least-once",  # The default can lose dead letters.
        "x-dead-letter-exchange": "",
        "x-dead-letter-routing-key": "tasks.dead",
    }
    # A direct exchange would make delayed retries wait in a worker and block it.
    exchange = Exchange("tasks", type="topic")
    app.conf.task_queues = [Queue("tasks", exchange, "tasks", queue_arguments=arguments)]

    # With a delivery limit, inspecting a dead letter repeatedly would delete it.
    dead = Queue("tasks.dead", queue_arguments={"x-queue-type": "quorum", "x-delivery-limit": -1})
    with app.connection_for_write() as connection:
        dead.declare(channel=connection.default_channel)
    return app
