"""Holds a lock for each job while it asks and adds; who was frozen for longer than the lock lasts adds all the same."""

import json
import signal

import pika
import redis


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
            if not store.hexists("sums", job_id):
                with store.pipeline() as both:  # MULTI and EXEC
                    both.hset("sums", job_id, amount).incrby("total", amount).execute()
        channel.basic_ack(method.delivery_tag)
    channel.cancel()
    connection.close()
