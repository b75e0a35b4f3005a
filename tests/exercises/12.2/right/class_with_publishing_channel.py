"""A class with a callback and a second channel for the copies; one waiting queue for each step, and the handler
gets a copy of the properties."""

import copy

import pika


class Retrier:
    STEP = "retrier-step"

    def __init__(self, connection, queue, delays_ms, handle):
        self.handle, self.stations = handle, []
        self.out = connection.channel()
        self.out.confirm_delivery()
        for step, delay in enumerate(delays_ms):
            name = f"{queue}.step{step}-{delay}ms"
            self.out.queue_declare(
                name,
                durable=True,
                arguments={"x-message-ttl": delay, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue},
            )
            self.stations.append(name)
        self.stations.append(f"{queue}.dead")

    def pass_on(self, properties, body):
        headers = properties.headers = dict(properties.headers or {})
        step = min(headers.get(self.STEP, 0), len(self.stations) - 1)
        headers[self.STEP] = step + 1
        if properties.expiration is not None:
            headers["retrier-expiration"], properties.expiration = properties.expiration, None
        self.out.basic_publish("", self.stations[step], body, properties, mandatory=True)

    def on_message(self, channel, method, properties, body):
        try:
            self.handle(body, copy.deepcopy(properties))
        except Exception:
            self.pass_on(properties, body)
        channel.basic_ack(method.delivery_tag)


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
        retrier = Retrier(connection, queue, delays_ms, handle)
        channel = connection.channel()
        channel.basic_qos(prefetch_count=1)
        channel.basic_consume(queue, retrier.on_message)
        channel.start_consuming()
