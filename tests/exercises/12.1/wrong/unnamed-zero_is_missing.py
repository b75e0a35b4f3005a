"""Breaks “Dead-letter a body that ... lacks one of the three”: asks whether a and b are true, and 0 is not; a job
with a = 0 is put aside instead of counted."""

import json
import signal

import pika
import redis

ONCE = """
if redis.call('HSETNX', 'sums', ARGV[1], ARGV[2]) == 1 then
    redis.call('INCRBY', 'total', ARGV[2])
end
"""


def parse(body):
    try:
        job = json.loads(body)
    except ValueError:
        return None
    if isinstance(job, dict) and job.get("id") and job.get("a") and job.get("b"):
        return job["id"], job["a"] + job["b"]


def enter(store, job, total):
    store.eval(ONCE, 0, job, total)


def worker(rabbit_url, store_url, queue):
    leaving = []
    signal.signal(signal.SIGTERM, lambda *_: leaving.append(1))
    store = redis.Redis.from_url(store_url)
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=10)
    for method, _, body in channel.consume(queue, inactivity_timeout=0.2):
        if leaving:
            break
        if method is None:
            continue
        job = parse(body)
        if job is None:
            channel.basic_reject(method.delivery_tag, requeue=False)
        else:
            enter(store, *job)
            channel.basic_ack(method.delivery_tag)
    channel.cancel()
    connection.close()
