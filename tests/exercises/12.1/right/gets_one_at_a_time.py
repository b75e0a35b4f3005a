"""A novice's worker that asks for one job at a time with basic_get and sleeps when there is none."""

import json
import signal
import time

import pika
import redis

stop = False


def handler(signum, frame):
    global stop
    stop = True


def is_a_job(job):
    if not isinstance(job, dict):
        return False
    if "id" not in job or "a" not in job or "b" not in job:
        return False
    if not isinstance(job["id"], str):
        return False
    return isinstance(job["a"], int) and isinstance(job["b"], int)


def worker(rabbit_url, store_url, queue):
    signal.signal(signal.SIGTERM, handler)
    r = redis.from_url(store_url)
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    script = "if redis.call('HEXISTS', 'sums', ARGV[1]) == 0 then "
    script += "redis.call('INCRBY', 'total', ARGV[2]) "
    script += "redis.call('HSET', 'sums', ARGV[1], ARGV[2]) "
    script += "end"
    while not stop:
        method, _properties, body = channel.basic_get(queue)
        if method is None:
            time.sleep(0.05)
            continue
        try:
            job = json.loads(body.decode("utf-8"))
        except Exception:
            job = None
        if is_a_job(job):
            result = job["a"] + job["b"]
            r.eval(script, 0, job["id"], str(result))
            channel.basic_ack(method.delivery_tag)
        else:
            channel.basic_reject(method.delivery_tag, requeue=False)
    connection.close()
