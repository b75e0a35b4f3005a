"""Keeps the retries persistent, but not the message in the dead-letter queue."""

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    """Process messages forever, retrying each failed one after the given delays."""
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=5)
    channel.confirm_delivery()

    for delay_ms in delays_ms:
        arguments = {
            "x-message-ttl": delay_ms,
            "x-dead-letter-exchange": "",
            "x-dead-letter-routing-key": queue,
        }
        channel.queue_declare(f"{queue}.retry.{delay_ms}", durable=True, arguments=arguments)

    def on_message(channel, method, properties, body):
        try:
            handle(body, properties)
        except Exception:
            retries = (properties.headers or {}).get("retries", 0)
            if retries < len(delays_ms):
                target = f"{queue}.retry.{delays_ms[retries]}"
            else:
                target = f"{queue}.dead"
                properties.delivery_mode = None
            properties.headers = {**(properties.headers or {}), "retries": retries + 1}
            channel.basic_publish(exchange="", routing_key=target, body=body, properties=properties, mandatory=True)
        channel.basic_ack(method.delivery_tag)

    channel.basic_consume(queue, on_message)
    channel.start_consuming()
