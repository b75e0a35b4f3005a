"""Takes the visits to the latest waiting queue for the number of attempts, but each queue has its own count.

The counts work like x-death entries. They have their own headers, because RabbitMQ 4 resets x-death on republishing.
"""

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.confirm_delivery()
    for delay in delays_ms:
        back = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue, "x-message-ttl": delay}
        channel.queue_declare(f"{queue}.wait.{delay}", durable=True, arguments=back)

    def on_message(channel, method, properties, body):
        try:
            handle(body, properties)
        except Exception:
            headers = dict(properties.headers or {})
            attempt = headers.get(headers.get("latest", ""), 0)
            target = f"{queue}.wait.{delays_ms[attempt]}" if attempt < len(delays_ms) else f"{queue}.dead"
            headers |= {"latest": target, target: headers.get(target, 0) + 1}
            properties.headers = headers
            channel.basic_publish("", target, body, properties, mandatory=True)
        channel.basic_ack(method.delivery_tag)

    channel.basic_consume(queue, on_message)
    channel.start_consuming()
