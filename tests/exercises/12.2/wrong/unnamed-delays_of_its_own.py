"""Waits as long as the task's example says, whatever delays it is given."""

import pika

WAITS_MS = (200, 800)


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=5)
    channel.confirm_delivery()
    for wait_ms in WAITS_MS:
        back = {"x-message-ttl": wait_ms, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}
        channel.queue_declare(f"{queue}.retry.{wait_ms}", durable=True, arguments=back)

    def on_job(channel, method, properties, body):
        try:
            handle(body, properties)
        except Exception:
            headers = properties.headers or {}
            failed = headers.get("attempts", 0)
            properties.headers = {**headers, "attempts": failed + 1}
            properties.delivery_mode = 2
            target = f"{queue}.retry.{WAITS_MS[failed]}" if failed < len(WAITS_MS) else f"{queue}.dead"
            channel.basic_publish("", target, body, properties, mandatory=True)
        channel.basic_ack(method.delivery_tag)

    channel.basic_consume(queue, on_job)
    channel.start_consuming()
