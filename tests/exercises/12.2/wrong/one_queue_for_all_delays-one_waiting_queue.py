"""All delays share one queue, so a short wait lies behind a long one. Breaks 'the schedule is kept'."""

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.basic_qos(prefetch_count=10)
        back = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}
        channel.queue_declare(f"{queue}.wait", durable=True, arguments=back)
        for method, properties, body in channel.consume(queue):
            try:
                handle(body, properties)
            except Exception:
                headers = dict(properties.headers or {})
                failures = headers.get("x-failures-so-far", 0)
                target = f"{queue}.wait" if failures < len(delays_ms) else f"{queue}.dead"
                properties.headers = {**headers, "x-failures-so-far": failures + 1}
                properties.expiration = str(delays_ms[failures]) if failures < len(delays_ms) else None
                channel.basic_publish("", target, body, properties, mandatory=True)
            channel.basic_ack(method.delivery_tag)
