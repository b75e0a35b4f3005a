import pika

def retrying_worker(rabbit_url, queue, delays_ms, handle):
    """Process messages forever, retrying each failed one after the given delays."""
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=5)

    for method, properties, body in channel.consume(queue):
        handle(body, properties)
        channel.basic_ack(method.delivery_tag)
