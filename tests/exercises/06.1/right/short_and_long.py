"""Binds each wish twice, for keys of three words and for longer ones; sets a prefetch of one."""

from pika.exchange_type import ExchangeType

STEMS = {"billing": "*.payment.*", "europe": "eu.*.*", "on-call": "*.*.error *.fire.*"}


def subscribe(channel, department):
    channel.exchange_declare("events", ExchangeType.topic)
    channel.queue_declare(department, durable=True, exclusive=False, auto_delete=False)
    for stem in STEMS[department].split():
        channel.queue_bind(department, "events", stem)
        channel.queue_bind(department, "events", stem + ".*.#")
    channel.basic_qos(prefetch_count=1)
    return department
