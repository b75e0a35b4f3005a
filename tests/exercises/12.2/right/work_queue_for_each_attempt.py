"""What has waited comes back in a queue of its own, by which the consumer knows the attempt."""

from functools import partial

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.confirm_delivery()

    def on_message(next_stop, channel, method, properties, body):
        try:
            handle(body, properties)
        except Exception:
            channel.basic_publish("", next_stop, body, properties, mandatory=True)
        channel.basic_ack(method.delivery_tag)

    source = queue
    consumers = []
    for number, delay in enumerate(delays_ms):
        waiting, back = f"{queue}.waiting{number}.{delay}", f"{queue}.again{number}"
        channel.queue_declare(back, durable=True)
        channel.queue_declare(
            waiting,
            durable=True,
            arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": back, "x-message-ttl": delay},
        )
        consumers.append((source, waiting))
        source = back
    consumers.append((source, f"{queue}.dead"))
    for source, next_stop in consumers:
        channel.basic_consume(source, partial(on_message, next_stop))
    channel.start_consuming()
