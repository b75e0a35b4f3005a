"""Sets the limit when it has begun to consume, and it holds only for consumers that begin later."""

import json
import signal

import pika
import redis

ADD_ONCE = """
if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then
    redis.call('INCRBY', KEYS[2], ARGV[2])
end
"""


def worker(rabbit_url, store_url, queue):
    signals = []
    signal.signal(signal.SIGTERM, lambda number, frame: signals.append(number))
    store = redis.Redis.from_url(store_url)

    def on_job(channel, method, properties, body):
        if signals:
            return  # it goes back when the connection is closed
        try:
            job = json.loads(body)
            name, value = str(job["id"]), job["a"] + job["b"]
        except (ValueError, KeyError, TypeError):
            channel.basic_reject(method.delivery_tag, requeue=False)
            return
        store.eval(ADD_ONCE, 2, "sums", "total", name, value)
        channel.basic_ack(method.delivery_tag)

    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_consume(queue, on_job)
    channel.basic_qos(prefetch_count=10)
    while not signals:
        connection.process_data_events(time_limit=0.2)
    connection.close()
