"""Uses pika's SelectConnection with callbacks; a timer closes the connection after SIGTERM."""

import json
import signal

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
    state = {"leaving": False, "reason": None}
    signal.signal(signal.SIGTERM, lambda *_: state.update(leaving=True))
    store = redis.Redis.from_url(store_url)

    def close(*_):
        if connection.is_open:
            connection.close()

    def tick():
        if state["leaving"]:
            close()
        else:
            connection.ioloop.call_later(0.1, tick)

    def on_job(channel, method, properties, body):
        if state["leaving"]:
            return
        job = parse(body)
        if job is None:
            channel.basic_reject(method.delivery_tag, requeue=False)
        else:
            store.eval(ADD_ONCE, 2, "sums", "total", *job)
            channel.basic_ack(method.delivery_tag)

    def on_channel(channel):
        def begin(_):
            channel.basic_consume(queue, on_job)
            tick()

        channel.add_on_close_callback(close)
        channel.basic_qos(prefetch_count=5, callback=begin)

    def on_end(_, reason):
        state["reason"] = reason
        connection.ioloop.stop()

    connection = pika.SelectConnection(
        pika.URLParameters(rabbit_url),
        on_open_callback=lambda opened: opened.channel(on_open_callback=on_channel),
        on_open_error_callback=on_end,
        on_close_callback=on_end,
    )
    connection.ioloop.start()
    if not state["leaving"]:
        raise state["reason"]
