import pika

def retrying_worker(rabbit_url, queue, delays_ms, handle):
    """Process messages forever, retrying each failed one after the given delays."""
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=5)

    for delay_ms in delays_ms:
        arguments = {
            "x-message-ttl": delay_ms,
            "x-dead-letter-exchange": "",
            "x-dead-letter-routing-key": queue,
        }
        channel.queue_declare(f"{queue}.retry.{delay_ms}", durable=True, arguments=arguments)

    for method, properties, body in channel.consume(queue):
        try:
            handle(body, properties)
        except Exception:
            retries = (properties.headers or {}).get("retries", 0)
            if retries < len(delays_ms):
                target = f"{queue}.retry.{delays_ms[retries]}"
            else:
                target = f"{queue}.dead"
            properties = pika.BasicProperties(headers={"retries": retries + 1})
            channel.basic_publish(exchange="", routing_key=target, body=body, properties=properties)
        channel.basic_ack(method.delivery_tag)
