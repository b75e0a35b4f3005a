"""Dead-letters a failed message at once if the broker has redelivered it."""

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

    def republish(body, properties, redelivered):
        headers = properties.headers or {}
        retries = headers.get("retries")
        if not isinstance(retries, int) or retries < 0:
            retries = 0
        if retries < len(delays_ms) and not redelivered:
            target = f"{queue}.retry.{delays_ms[retries]}"
        else:
            target = f"{queue}.dead"
        properties.headers = {**headers, "retries": retries + 1}
        properties.delivery_mode = pika.DeliveryMode.Persistent.value
        properties.expiration = None  # It would shorten a delay, or delete the dead letter.
        channel.basic_publish(exchange="", routing_key=target, body=body, properties=properties, mandatory=True)

    def on_message(channel, method, properties, body):
        try:
            handle(body, properties)
        except Exception:
            republish(body, properties, method.redelivered)
        channel.basic_ack(method.delivery_tag)

    channel.basic_consume(queue, on_message)
    channel.start_consuming()
    ### END SOLUTION
