"""Makes the effect idempotent by itself: writes the sum and computes the total anew from all sums, in one script."""

import json
import signal

import pika
import redis

BOOK = """
redis.call('HSET', 'sums', ARGV[1], ARGV[2])
local total = 0
for _, value in ipairs(redis.call('HVALS', 'sums')) do
    total = total + tonumber(value)
end
redis.call('SET', 'total', string.format('%.0f', total))
"""


def parse(body):
    try:
        match json.loads(body):
            case {"id": str(name), "a": int(a), "b": int(b)} if not (isinstance(a, bool) or isinstance(b, bool)):
                return name, a + b
    except (ValueError, RecursionError):
        pass
    return None


def worker(rabbit_url, store_url, queue):
    running = True

    def leave(*_):
        nonlocal running
        running = False

    signal.signal(signal.SIGTERM, leave)
    store = redis.Redis.from_url(store_url)
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=5)
    jobs = channel.consume(queue, inactivity_timeout=0.5)
    while running:
        method, _, body = next(jobs)
        if method is None or not running:
            continue
        if job := parse(body):
            store.eval(BOOK, 0, *job)
            channel.basic_ack(method.delivery_tag)
        else:
            channel.basic_nack(method.delivery_tag, requeue=False)
    connection.close()
