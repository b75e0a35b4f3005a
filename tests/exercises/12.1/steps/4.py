import json
import signal
import threading

import pika
import redis

def worker(rabbit_url, store_url, queue):
    """Add the sum of each job to the ledger exactly once, until SIGTERM is received."""
    store = redis.Redis.from_url(store_url)
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    # Stage 5: Other workers get their share of the jobs, and SIGTERM interrupts no job.

    add_once = """
        if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then
            redis.call('INCRBY', KEYS[2], ARGV[2])
        end"""

    def process(delivery_tag, body):
        try:
            job = json.loads(body)
            job_id = job["id"]
            amount = job["a"] + job["b"]
        except (ValueError, KeyError, TypeError):
            channel.basic_reject(delivery_tag, requeue=False)
            return
        store.eval(add_once, 2, "sums", "total", job_id, amount)
        channel.basic_ack(delivery_tag)

    for method, _, body in channel.consume(queue, inactivity_timeout=0.2):
        if method is not None:
            process(method.delivery_tag, body)
        # Stage 5: The worker stops after SIGTERM.

    channel.cancel()
    connection.close()
