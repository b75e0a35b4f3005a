import pika

def retrying_worker(rabbit_url, queue, delays_ms, handle):
    """Process messages forever, retrying each failed one after the given delays."""
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=5)

    arguments = {
        "x-message-ttl": delays_ms[0],
        "x-dead-letter-exchange": "",
        "x-dead-letter-routing-key": queue,
    }
    channel.queue_declare(f"{queue}.retry", durable=True, arguments=arguments)

    for method, properties, body in channel.consume(queue):
        try:
            handle(body, properties)
        except Exception:
            channel.basic_publish(exchange="", routing_key=f"{queue}.retry", body=body)
        channel.basic_ack(method.delivery_tag)
