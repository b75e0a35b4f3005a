"""Each copy brings its own expiration, in a queue that holds only that delay and is declared just before each
use."""

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    def on_message(channel, method, properties, body):
        fields = {**vars(properties), "headers": dict(properties.headers or {})}
        try:
            handle(body, properties)
        except Exception as error:
            retries = fields["headers"].get("backoff-retries", 0)
            fields["headers"].update({"backoff-retries": retries + 1, "backoff-error": type(error).__name__})
            if retries >= len(delays_ms):
                target, fields["expiration"] = f"{queue}.dead", None
            else:
                target, fields["expiration"] = f"{queue}.for-{delays_ms[retries]}", str(delays_ms[retries])
                channel.queue_declare(
                    target, durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}
                )
            channel.basic_publish("", target, body, pika.BasicProperties(**fields), mandatory=True)
        channel.basic_ack(method.delivery_tag)

    with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.basic_qos(prefetch_count=5)
        channel.basic_consume(queue, on_message)
        channel.start_consuming()
