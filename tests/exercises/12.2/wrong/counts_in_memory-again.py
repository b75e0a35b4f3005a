"""Counts the failures in the worker's memory, so another worker begins the schedule again. Breaks 'the schedule is
kept' when workers die."""

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.basic_qos(prefetch_count=10)
        back = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}
        for delay in delays_ms:
            channel.queue_declare(f"{queue}.wait.{delay}", durable=True, arguments={**back, "x-message-ttl": delay})
        failed = {}
        for method, properties, body in channel.consume(queue):
            try:
                handle(body, properties)
            except Exception:
                key = properties.message_id, body
                failures = failed.get(key, 0)
                target = f"{queue}.wait.{delays_ms[failures]}" if failures < len(delays_ms) else f"{queue}.dead"
                failed[key] = failures + 1
                properties.expiration = None  # it would cut the wait short, or take it out of the dead queue
                channel.basic_publish("", target, body, properties, mandatory=True)
            channel.basic_ack(method.delivery_tag)
