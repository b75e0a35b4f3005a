"""another idiom: pika's asynchronous connection"""

import json
import signal

import pika
import redis

SCRIPT = """
if redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2]) == 1 then redis.call('INCRBY', KEYS[2], ARGV[2]) end
"""


def worker(rabbit_url, store_url, queue):
    store = redis.Redis.from_url(store_url)
    flags = {"leave": False}

    def on_open(connection):
        connection.channel(on_open_callback=on_channel)

    def on_channel(channel):
        flags["channel"] = channel
        channel.basic_qos(prefetch_count=10, callback=lambda _: channel.basic_consume(queue, on_job))

    def on_job(channel, method, properties, body):
        if flags["leave"]:
            return
        try:
            job = json.loads(body)
            name, value = job["id"], job["a"] + job["b"]
            value + 0  # a number?
        except Exception:
            channel.basic_reject(method.delivery_tag, requeue=False)
            return
        store.eval(SCRIPT, 2, "sums", "total", name, value)
        channel.basic_ack(method.delivery_tag)

    def on_closed(connection, reason):
        connection.ioloop.stop()

    def look():
        if flags["leave"]:
            connection.close()
        else:
            connection.ioloop.call_later(0.1, look)

    signal.signal(signal.SIGTERM, lambda *_: flags.update(leave=True))
    connection = pika.SelectConnection(
        pika.URLParameters(rabbit_url),
        on_open_callback=on_open,
        on_open_error_callback=on_closed,
        on_close_callback=on_closed,
    )
    connection.ioloop.call_later(0.1, look)
    connection.ioloop.start()
