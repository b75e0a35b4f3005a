"""Polls with basic_get and commits each copy in a transaction on a second channel; it acknowledges only if the copy
did not come back."""

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
        inbox, outbox, returned = connection.channel(), connection.channel(), []
        route = [f"{queue}.later.{delay}" for delay in delays_ms]
        for name, delay in zip(route, delays_ms):
            inbox.queue_declare(
                name,
                durable=True,
                arguments={"x-message-ttl": delay, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue},
            )
        outbox.add_on_return_callback(lambda channel, method, properties, body: returned.append(body))
        outbox.tx_select()
        while True:
            method, properties, body = inbox.basic_get(queue)
            if method is None:
                connection.sleep(0.01)
                continue
            try:
                handle(body, properties)
            except Exception:
                headers = properties.headers = dict(properties.headers or {})
                place = headers.get("place-on-route", 0)
                headers["place-on-route"], properties.expiration = place + 1, None
                target = route[place] if place < len(route) else f"{queue}.dead"
                outbox.basic_publish("", target, body, properties, mandatory=True)
                outbox.tx_commit()
                connection.process_data_events(0)  # a return comes before the commit's answer
                if returned:
                    raise pika.exceptions.UnroutableError(returned)
            inbox.basic_ack(method.delivery_tag)
