"""Breaks “Keep its body, headers and properties”: copies those properties that come to mind; type, app_id,
timestamp, priority and others are gone after the first failure."""

import pika


def waiting_queues(channel, queue, delays_ms):
    names = [f"{queue}.wait.{number}.{delay}" for number, delay in enumerate(delays_ms)]
    for name, delay in zip(names, delays_ms, strict=False):
        channel.queue_declare(
            name,
            durable=True,
            arguments={"x-message-ttl": delay, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue},
        )
    return [*names, f"{queue}.dead"]


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    channel = pika.BlockingConnection(pika.URLParameters(rabbit_url)).channel()
    channel.confirm_delivery()
    channel.basic_qos(prefetch_count=1)
    route = waiting_queues(channel, queue, delays_ms)
    for method, properties, body in channel.consume(queue):
        try:
            handle(body, properties)
        except Exception:
            headers = properties.headers or {}
            tries = headers.get("x-tries", 0)
            again = pika.BasicProperties(
                content_type=properties.content_type,
                content_encoding=properties.content_encoding,
                headers={**headers, "x-tries": tries + 1},
                delivery_mode=2,
                message_id=properties.message_id,
                correlation_id=properties.correlation_id,
                reply_to=properties.reply_to,
            )
            channel.basic_publish("", route[tries], body, again, mandatory=True)
        channel.basic_ack(method.delivery_tag)
