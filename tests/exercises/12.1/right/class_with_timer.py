"""A class that runs start_consuming, with a timer on the connection that looks at the flag; the script writes the
total before the mark."""

import json
import signal

import pika
import redis


class Bookkeeper:
    SCRIPT = """
    if redis.call('HEXISTS', KEYS[1], ARGV[1]) == 1 then return 0 end
    redis.call('INCRBY', KEYS[2], ARGV[2])
    return redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])
    """

    def __init__(self, store_url):
        self.asked_to_leave = False
        self.store = redis.Redis.from_url(store_url, decode_responses=True)

    def on_term(self, *_):
        self.asked_to_leave = True

    def tick(self):
        if self.asked_to_leave:
            self.channel.stop_consuming()
        else:
            self.connection.call_later(0.1, self.tick)

    def on_message(self, channel, method, properties, body):
        if self.asked_to_leave:
            channel.stop_consuming()
            return
        try:
            job = json.loads(body)
        except ValueError:
            job = None
        match job:
            case {"id": str() | int() as job_id, "a": int(a), "b": int(b)}:
                self.store.eval(self.SCRIPT, 2, "sums", "total", str(job_id), a + b)
                channel.basic_ack(method.delivery_tag)
            case _:
                channel.basic_reject(method.delivery_tag, requeue=False)

    def run(self, rabbit_url, queue):
        signal.signal(signal.SIGTERM, self.on_term)
        self.connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
        with self.connection:
            self.channel = self.connection.channel()
            self.channel.basic_qos(prefetch_count=1)
            self.channel.basic_consume(queue, self.on_message)
            self.tick()
            self.channel.start_consuming()


def worker(rabbit_url, store_url, queue):
    Bookkeeper(store_url).run(rabbit_url, queue)
