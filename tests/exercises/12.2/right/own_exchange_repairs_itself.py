"""Sends the copies through an exchange of its own; when one comes back, it declares everything again and sends once
more."""

import pika
from pika.exceptions import NackError, UnroutableError


def declare(channel, queue, delays_ms):
    exchange = f"{queue}.retries"
    channel.exchange_declare(exchange, "direct", durable=True)
    channel.queue_bind(queue, exchange, "again")
    channel.queue_bind(f"{queue}.dead", exchange, "dead")
    for delay in set(delays_ms):
        arguments = {"x-message-ttl": delay, "x-dead-letter-exchange": exchange, "x-dead-letter-routing-key": "again"}
        channel.queue_declare(f"{queue}.delay.{delay}", durable=True, arguments=arguments)
        channel.queue_bind(f"{queue}.delay.{delay}", exchange, str(delay))
    return exchange


def succeeds(handle, body, properties):
    try:
        handle(body, properties)
    except Exception:
        return False
    return True


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.basic_qos(prefetch_count=1)
        exchange = declare(channel, queue, delays_ms)
        for method, properties, body in channel.consume(queue):
            headers = dict(properties.headers or {})
            if not succeeds(handle, body, properties):
                waits = headers.get("waits-behind-it", 0)
                key = str(delays_ms[waits]) if waits < len(delays_ms) else "dead"
                properties.headers, properties.expiration = headers | {"waits-behind-it": waits + 1}, None
                try:
                    channel.basic_publish(exchange, key, body, properties, mandatory=True)
                except (NackError, UnroutableError):
                    declare(channel, queue, delays_ms)
                    channel.basic_publish(exchange, key, body, properties, mandatory=True)
            channel.basic_ack(method.delivery_tag)
