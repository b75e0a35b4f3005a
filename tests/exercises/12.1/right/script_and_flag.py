"""the lesson's own tools: a script, the generator with a time limit, a flag"""

import json
import signal

import pika
import redis

BOOK = """
if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then
    redis.call('INCRBY', KEYS[2], ARGV[2])
end
"""


def worker(rabbit_url, store_url, queue):
    leaving = []
    signal.signal(signal.SIGTERM, lambda *_: leaving.append(True))
    store = redis.Redis.from_url(store_url)
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=10)
    for method, _, body in channel.consume(queue, inactivity_timeout=0.2):
        if method:
            try:
                job = json.loads(body)
                name, total = str(job["id"]), int(job["a"]) + int(job["b"])
            except (ValueError, KeyError, TypeError):
                channel.basic_reject(method.delivery_tag, requeue=False)
            else:
                store.eval(BOOK, 2, "sums", "total", name, total)
                channel.basic_ack(method.delivery_tag)
        if leaving:
            break
    connection.close()
