"""Sends all orders without waiting, and keeps the books by delivery tags; what is open after a break is sent again."""

import time

import pika


class Batch:
    def __init__(self, rabbit_url, orders):
        self.orders, self.open, self.kept = orders, dict(enumerate(orders)), set()
        self.parameters = pika.URLParameters(rabbit_url)

    def run(self):
        while self.open:
            self.tags, self.returned = {}, set()
            connection = pika.SelectConnection(
                self.parameters,
                on_open_callback=lambda opened: opened.channel(on_open_callback=self.declare),
                on_open_error_callback=lambda closed, why: closed.ioloop.stop(),
                on_close_callback=lambda closed, why: closed.ioloop.stop(),
            )
            connection.ioloop.start()
            if self.open:
                time.sleep(0.3)

    def declare(self, channel):
        self.channel = channel
        channel.queue_declare("orders", durable=True, callback=self.bind)

    def bind(self, _):
        self.channel.queue_bind("orders", "shop", "order", callback=self.confirm)

    def confirm(self, _):
        self.channel.add_on_return_callback(lambda c, m, properties, body: self.returned.add(properties.message_id))
        self.channel.confirm_delivery(self.settle, callback=self.send)

    def send(self, _):
        for tag, (number, (key, body)) in enumerate(self.open.items(), 1):
            self.tags[tag] = number
            properties = pika.BasicProperties(delivery_mode=2, message_id=str(number))
            self.channel.basic_publish("shop", key, body, properties, mandatory=True)

    def settle(self, frame):
        last, many = frame.method.delivery_tag, frame.method.multiple
        for tag in [tag for tag in self.tags if tag == last or (many and tag < last)]:
            number = self.tags.pop(tag)
            del self.open[number]
            if isinstance(frame.method, pika.spec.Basic.Ack) and str(number) not in self.returned:
                self.kept.add(number)
        if not self.open:
            self.channel.connection.close()


def publish_orders(rabbit_url, orders):
    batch = Batch(rabbit_url, orders)
    batch.run()
    return [body for number, (key, body) in enumerate(orders) if number in batch.kept]
