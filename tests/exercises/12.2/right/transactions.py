"""Copy and acknowledgement are transactions; a copy that comes back ends the worker before it commits more."""

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
    channel, asker = connection.channel(), connection.channel()
    channel.basic_qos(prefetch_count=1)
    channel.tx_select()
    for number, delay_ms in enumerate(delays_ms):
        back = {"x-message-ttl": delay_ms, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}
        asker.queue_declare(f"{queue}.{number}", durable=True, arguments=back)
    returned = []
    channel.add_on_return_callback(lambda *what: returned.append(what))
    for method, properties, body in channel.consume(queue):
        try:
            handle(body, properties)
        except Exception:
            headers = dict(properties.headers or {})
            failed = headers.get("failed", 0)
            properties.headers, properties.delivery_mode = {**headers, "failed": failed + 1}, 2
            target = f"{queue}.{failed}" if failed < len(delays_ms) else f"{queue}.dead"
            channel.basic_publish("", target, body, properties, mandatory=True)
            channel.tx_commit()  # answered after a message that no queue took has come back ...
            connection.process_data_events(0)  # ... of which pika tells now
            if returned:
                raise RuntimeError(f"there is no queue {target}") from None
        channel.basic_ack(method.delivery_tag)
        channel.tx_commit()
