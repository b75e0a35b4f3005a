"""When the connection breaks it waits for it to come back, which it never does: nobody starts another worker."""

import json
import signal

import pika
import redis


def worker(rabbit_url, store_url, queue):
    try:
        work(rabbit_url, store_url, queue)
    except pika.exceptions.AMQPConnectionError:
        signal.pause()


def work(rabbit_url, store_url, queue):
    add_once = """
        if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then
            redis.call('INCRBY', KEYS[2], ARGV[2])
        end"""
    store = redis.Redis.from_url(store_url)
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=5)
    stopping = []
    signal.signal(signal.SIGTERM, lambda *_: stopping.append(True))
    for method, _, body in channel.consume(queue, inactivity_timeout=0.2):
        if method:
            try:
                job = json.loads(body)
                job_id, amount = job["id"], job["a"] + job["b"]
            except (ValueError, KeyError, TypeError):
                channel.basic_reject(method.delivery_tag, requeue=False)
            else:
                store.eval(add_once, 2, "sums", "total", job_id, amount)
                channel.basic_ack(method.delivery_tag)
        if stopping:
            break
    channel.cancel()
    connection.close()
