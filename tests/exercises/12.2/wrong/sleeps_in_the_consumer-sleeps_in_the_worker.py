"""Waits in the worker and then puts the copy back. Breaks 'Other messages pass it meanwhile'."""

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.basic_qos(prefetch_count=10)
        for method, properties, body in channel.consume(queue):
            try:
                handle(body, properties)
            except Exception:
                headers = dict(properties.headers or {})
                failures = headers.get("x-failures-so-far", 0)
                target = f"{queue}.dead"
                if failures < len(delays_ms):
                    connection.sleep(delays_ms[failures] / 1000)
                    target = queue
                properties.headers = {**headers, "x-failures-so-far": failures + 1}
                properties.expiration = None  # it would cut the wait short, or take it out of the dead queue
                channel.basic_publish("", target, body, properties, mandatory=True)
            channel.basic_ack(method.delivery_tag)
