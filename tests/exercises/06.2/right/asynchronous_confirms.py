"""Publishes all open orders at once on a SelectConnection, and matches confirms and returns to them by number."""

import time

import pika


def attempt(rabbit_url, orders, outcome):
    waiting, returned, declared = {}, set(), []

    def close(*_):
        if connection.is_open:
            connection.close()

    def on_confirm(frame):
        method = frame.method
        for tag in [
            tag for tag in waiting if tag == method.delivery_tag or (method.multiple and tag < method.delivery_tag)
        ]:
            number = waiting.pop(tag)
            outcome[number] = isinstance(method, pika.spec.Basic.Ack) and number not in returned
        if not waiting:
            close()

    def on_channel(channel):
        def publish(_):
            declared.append(True)
            for tag, number in enumerate([n for n in range(len(orders)) if n not in outcome], 1):
                waiting[tag] = number
                properties = pika.BasicProperties(delivery_mode=2, message_id=str(number))
                channel.basic_publish("shop", *orders[number], properties, mandatory=True)
            if not waiting:
                close()

        def confirm(_):
            channel.confirm_delivery(on_confirm, callback=publish)

        def bind(_):
            channel.queue_bind("orders", "shop", "order", callback=confirm)

        channel.add_on_close_callback(close)
        channel.add_on_return_callback(lambda _, method, properties, body: returned.add(int(properties.message_id)))
        channel.queue_declare("orders", durable=True, callback=bind)

    connection = pika.SelectConnection(
        pika.URLParameters(rabbit_url),
        on_open_callback=lambda opened: opened.channel(on_open_callback=on_channel),
        on_open_error_callback=lambda failed, _: failed.ioloop.stop(),
        on_close_callback=lambda closed, _: closed.ioloop.stop(),
    )
    connection.ioloop.start()
    connection.ioloop.close()
    return bool(declared) and len(outcome) == len(orders)


def publish_orders(rabbit_url, orders):
    outcome = {}
    while not attempt(rabbit_url, orders, outcome):
        time.sleep(0.3)
    return [body for number, (_, body) in enumerate(orders) if outcome[number]]
