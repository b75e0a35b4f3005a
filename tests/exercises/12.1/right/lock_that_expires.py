"""A lock for each job, which may expire, with the acknowledgement inside: nothing depends on it."""

import json
import signal

import pika
import redis

BOOK = """
if redis.call('hsetnx', 'sums', ARGV[1], ARGV[2]) == 1 then
    redis.call('incrby', 'total', ARGV[2])
end
"""


def worker(rabbit_url, store_url, queue):
    leaving = False

    def leave(*_):
        nonlocal leaving
        leaving = True

    signal.signal(signal.SIGTERM, leave)
    store = redis.Redis.from_url(store_url)
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=10)
    for method, _, body in channel.consume(queue, inactivity_timeout=0.2):
        if leaving:
            break
        if method is None:
            continue
        try:
            job = json.loads(body)
            job_id, amount = job["id"], job["a"] + job["b"]
        except (ValueError, KeyError, TypeError):
            channel.basic_reject(method.delivery_tag, requeue=False)
            continue
        with store.lock(f"lock:{job_id}", timeout=10):
            store.eval(BOOK, 0, job_id, amount)
            channel.basic_ack(method.delivery_tag)
    channel.cancel()
    connection.close()
