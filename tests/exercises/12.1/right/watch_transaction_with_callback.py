"""No Lua: a transaction that watches the hash. A callback does the jobs, and leaves them alone once the flag is
set."""

import json
import signal

import pika
import redis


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


def book(store, job_id, value):
    with store.pipeline() as pipe:
        while True:
            try:
                pipe.watch("sums")
                if pipe.hexists("sums", job_id):
                    return
                pipe.multi()
                pipe.hset("sums", job_id, value)
                pipe.incrby("total", value)
                pipe.execute()
                return
            except redis.WatchError:
                continue


def worker(rabbit_url, store_url, queue):
    running = True

    def on_term(signum, frame):
        nonlocal running
        running = False

    def on_job(channel, method, properties, body):
        if not running:
            return  # it goes back to the queue when we close
        if job := parse(body):
            book(store, *job)
            channel.basic_ack(method.delivery_tag)
        else:
            channel.basic_nack(method.delivery_tag, requeue=False)

    signal.signal(signal.SIGTERM, on_term)
    store = redis.Redis.from_url(store_url)
    with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
        channel = connection.channel()
        channel.basic_qos(prefetch_count=3)
        channel.basic_consume(queue, on_job)
        while running:
            connection.process_data_events(time_limit=0.1)
