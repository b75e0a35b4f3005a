"""What has failed is acknowledged when its copy is safe, and what is done is forgotten."""

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    channel = pika.BlockingConnection(pika.URLParameters(rabbit_url)).channel()
    channel.confirm_delivery()
    channel.basic_qos(prefetch_count=5)
    for delay_ms in delays_ms:
        back = {"x-message-ttl": delay_ms, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}
        channel.queue_declare(f"{queue}.retry.{delay_ms}", durable=True, arguments=back)
    for method, properties, body in channel.consume(queue):
        try:
            handle(body, properties)
        except Exception:
            headers = properties.headers or {}
            failed = headers.get("attempts", 0)
            properties.headers = {**headers, "attempts": failed + 1}
            target = f"{queue}.retry.{delays_ms[failed]}" if failed < len(delays_ms) else f"{queue}.dead"
            channel.basic_publish("", target, body, properties, mandatory=True)
            channel.basic_ack(method.delivery_tag)
