"""Books each job at once, and acknowledges up to five booked jobs together, also when idle and before leaving."""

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
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    store, booked = redis.Redis.from_url(store_url), []
    with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
        channel = connection.channel()
        channel.basic_qos(prefetch_count=10)

        def settle():
            if booked:
                channel.basic_ack(booked[-1], multiple=True)
                booked.clear()

        for method, _, body in channel.consume(queue, inactivity_timeout=0.05):
            if stop.is_set():
                break
            if method is None:
                settle()
            elif job := parse(body):
                store.eval(ADD_ONCE, 2, "sums", "total", *job)
                booked.append(method.delivery_tag)
                if len(booked) == 5:
                    settle()
            else:
                channel.basic_reject(method.delivery_tag, requeue=False)
        settle()
        channel.cancel()
