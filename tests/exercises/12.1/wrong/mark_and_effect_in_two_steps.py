"""The mark is set atomically if it is new, and the effect follows."""

import json
import signal

import pika
import redis


def worker(rabbit_url, store_url, queue):
    store = redis.Redis.from_url(store_url)
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=5)

    def on_job(channel, method, properties, body):
        try:
            job = json.loads(body)
            job_id, amount = job["id"], job["a"] + job["b"]
        except (ValueError, KeyError, TypeError):
            channel.basic_reject(method.delivery_tag, requeue=False)
            return
        if store.hsetnx("sums", job_id, amount):
            store.incrby("total", amount)
        channel.basic_ack(method.delivery_tag)

    signal.signal(signal.SIGTERM, lambda *_: connection.add_callback_threadsafe(channel.stop_consuming))
    channel.basic_consume(queue, on_job)
    channel.start_consuming()
    connection.close()
