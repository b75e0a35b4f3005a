"""One retry queue, and each message brings its own expiration."""

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=5)
    channel.confirm_delivery()
    back = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}
    channel.queue_declare(f"{queue}.retry", durable=True, arguments=back)

    def on_job(channel, method, properties, body):
        try:
            handle(body, properties)
        except Exception:
            headers = properties.headers or {}
            failed = headers.get("attempts", 0)
            properties.headers = {**headers, "attempts": failed + 1}
            properties.delivery_mode = 2
            target = f"{queue}.dead"
            if failed < len(delays_ms):
                properties.expiration = str(delays_ms[failed])
                target = f"{queue}.retry"
            channel.basic_publish("", target, body, properties, mandatory=True)
        channel.basic_ack(method.delivery_tag)

    channel.basic_consume(queue, on_job)
    channel.start_consuming()
