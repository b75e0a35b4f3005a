"""Acknowledges between its first command and its write."""

import json
import signal
import threading

import pika
import redis


def worker(rabbit_url, store_url, queue):
    """Add the sum of each job to the ledger exactly once, until SIGTERM is received."""
    add_once = """
        if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then
            redis.call('INCRBY', KEYS[2], ARGV[2])
        end"""
    store = redis.Redis.from_url(store_url)
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=5)

    stop_requested = threading.Event()
    signal.signal(signal.SIGTERM, lambda signum, frame: stop_requested.set())

    def parse(body):
        job = json.loads(body)
        return job["id"], job["a"] + job["b"]

    def process(delivery_tag, body):
        try:
            job_id, amount = parse(body)
        except (ValueError, KeyError, TypeError):
            channel.basic_reject(delivery_tag, requeue=False)
            return
        is_known = store.hexists("sums", job_id)
        channel.basic_ack(delivery_tag)
        if not is_known:
            store.eval(add_once, 2, "sums", "total", job_id, amount)

    for method, _, body in channel.consume(queue, inactivity_timeout=0.2):
        if method is not None:
            process(method.delivery_tag, body)
        if stop_requested.is_set():
            break

    channel.cancel()
    connection.close()
    ### END SOLUTION
