"""The consume generator, a Lua script for mark and total, and the acknowledgement last."""

import json
import signal
import threading

import pika
import redis

ADD_ONCE = """
if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then
    redis.call('INCRBY', KEYS[2], ARGV[2])
end
"""


def parse(body):
    """The id and the sum of a job, or None if the body is no job."""
    try:
        job = json.loads(body)
        job_id, a, b = job["id"], job["a"], job["b"]
    except (ValueError, KeyError, TypeError):
        return None
    if job_id is None or not isinstance(a, int) or not isinstance(b, int):
        return None
    return str(job_id), a + b


def worker(rabbit_url, store_url, queue):
    leaving = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: leaving.set())
    store = redis.Redis.from_url(store_url)
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=10)
    for method, _, body in channel.consume(queue, inactivity_timeout=0.2):
        if leaving.is_set():
            break
        if method is None:
            continue
        job = parse(body)
        if job is None:
            channel.basic_reject(method.delivery_tag, requeue=False)
            continue
        job_id, value = job
        store.eval(ADD_ONCE, 2, "sums", "total", job_id, value)
        channel.basic_ack(method.delivery_tag)
    channel.cancel()
    connection.close()
