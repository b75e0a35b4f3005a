"""Names its queues retry.…, without the queue's name in front."""

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.confirm_delivery()
    for delay in delays_ms:
        back = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue, "x-message-ttl": delay}
        channel.queue_declare(f"retry.{queue}.{delay}", durable=True, arguments=back)

    def on_message(channel, method, properties, body):
        try:
            handle(body, properties)
        except Exception:
            headers = dict(properties.headers or {})
            attempt = headers.pop("x-attempt", 0)
            if attempt < len(delays_ms):
                target = f"retry.{queue}.{delays_ms[attempt]}"
                headers["x-attempt"] = attempt + 1
            else:
                target = f"{queue}.dead"
            properties.headers = headers
            channel.basic_publish("", target, body, properties, mandatory=True)
        channel.basic_ack(method.delivery_tag)

    channel.basic_consume(queue, on_message)
    channel.start_consuming()
