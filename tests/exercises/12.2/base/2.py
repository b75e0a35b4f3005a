"""The code that several wrong answers to 12.2 share. Each adds its own mistake with `edited_answer`."""

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.confirm_delivery()
    channel.basic_qos(prefetch_count=1)
    for delay in delays_ms:
        channel.queue_declare(
            f"{queue}.wait.{delay}",
            durable=True,
            arguments={"x-message-ttl": delay, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue},
        )
    for method, properties, body in channel.consume(queue):
        try:
            handle(body, properties)
        except Exception:
            headers = dict(properties.headers or {})
            failures = headers.get("x-failures", 0)
            headers["x-failures"] = failures + 1
            properties.headers = headers
            target = f"{queue}.wait.{delays_ms[failures]}" if failures < len(delays_ms) else f"{queue}.dead"
            channel.basic_publish("", target, body, properties, mandatory=True)
        channel.basic_ack(method.delivery_tag)
