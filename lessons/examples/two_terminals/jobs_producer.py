"""Send a job to the notebook's RabbitMQ broker every three seconds, until Ctrl-C."""

import contextlib
import itertools

import pika

from labsupport import server_url

parameters = pika.URLParameters(server_url("rabbitmq"))
persistent = pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent)

with contextlib.suppress(KeyboardInterrupt):
    connection = pika.BlockingConnection(parameters)
    channel = connection.channel()
    channel.queue_declare("terminal-jobs", durable=True)
    channel.confirm_delivery()
    for number in itertools.count(1):
        channel.basic_publish("", "terminal-jobs", f"job {number}", persistent, mandatory=True)
        print("sent job", number)
        connection.sleep(3)  # Unlike time.sleep, this keeps sending heartbeats.
