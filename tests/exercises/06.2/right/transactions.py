"""No confirms, but a transaction for each order: its commit answers when the order is on disk."""

import time

import pika


def publish_orders(rabbit_url, orders):
    kept, returned, channel, todo = [], [], None, list(reversed(orders))
    while todo or channel is None:
        try:
            if channel is None or not channel.is_open:
                connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
                channel = connection.channel()
                channel.queue_declare("orders", durable=True)
                channel.queue_bind("orders", "shop", "order")
                channel.add_on_return_callback(lambda *args: returned.append(args))
                channel.tx_select()
                continue
            key, body = todo[-1]
            returned.clear()
            channel.basic_publish("shop", key, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
            channel.tx_commit()
            channel.connection.process_data_events(0)  # calls the callback if the message has come back
            if not returned:
                kept.append(body)
            todo.pop()
        except pika.exceptions.ChannelClosedByBroker as refused:
            if refused.reply_code != 406:  # "partial tx completion": a queue has refused it
                raise
            todo.pop()
        except pika.exceptions.AMQPError:
            channel = None
            time.sleep(0.2)
    channel.connection.close()
    return kept
