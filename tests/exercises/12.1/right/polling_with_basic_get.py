"""Has no consumer: fetches one job at a time with basic_get, and books it with a registered script."""

import json
import signal

import pika
import redis

ADD_ONCE = """
if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then
    redis.call('INCRBY', KEYS[2], ARGV[2])
end
"""


def is_job(job):
    return isinstance(job, dict) and job.keys() >= {"id", "a", "b"} and type(job["a"]) is int and type(job["b"]) is int


def worker(rabbit_url, store_url, queue):
    signals = []
    signal.signal(signal.SIGTERM, lambda number, _: signals.append(number))
    add_once = redis.from_url(store_url).register_script(ADD_ONCE)
    with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
        channel = connection.channel()
        while not signals:
            method, _, body = channel.basic_get(queue)
            if method is None:
                connection.sleep(0.05)
                continue
            try:
                job = json.loads(body)
            except ValueError:
                job = None
            if is_job(job):
                add_once(keys=["sums", "total"], args=[str(job["id"]), job["a"] + job["b"]])
                channel.basic_ack(method.delivery_tag)
            else:
                channel.basic_reject(method.delivery_tag, requeue=False)
