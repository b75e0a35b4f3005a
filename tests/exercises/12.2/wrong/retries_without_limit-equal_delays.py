"""Breaks “comes back after the first delay, then after the second”: takes the number of entries in `x-death` for
that of the failures; two equal delays share a queue and an entry, and the message goes round for ever."""

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    channel = pika.BlockingConnection(pika.URLParameters(rabbit_url)).channel()
    channel.confirm_delivery()
    channel.basic_qos(prefetch_count=1)
    route = [f"{queue}.wait.{delay}" for delay in delays_ms] + [f"{queue}.dead"]
    for name, delay in zip(route, delays_ms, strict=False):
        channel.queue_declare(
            name,
            durable=True,
            arguments={"x-message-ttl": delay, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue},
        )
    for method, properties, body in channel.consume(queue):
        try:
            handle(body, properties)
        except Exception:
            tries = len((properties.headers or {}).get("x-death", []))
            channel.basic_publish("", route[tries], body, properties, mandatory=True)
        channel.basic_ack(method.delivery_tag)
