"""Events are numbered by the time of their payment, and go out over one connection that is kept."""

import json
import time

import pika

from labsupport.services.etcd_client import ask, coded, create, delete, grant, keep_alive, put_if_leader, read

open_channels = {}


def pay(store, broker, order):
    event = json.dumps({"id": f"paid-{order}", "order": order})
    keys = {f"orders/{order}": "paid", f"outbox/{time.time_ns()}": event}
    is_new = {"key": coded(f"orders/{order}"), "target": "VERSION", "version": 0}
    puts = [{"request_put": {"key": coded(key), "value": coded(value)}} for key, value in keys.items()]
    ask(store, "kv/txn", compare=[is_new], success=puts)


def relay(store, broker):
    for key, event in sorted(read(store, "outbox/")[0].items()):
        if broker not in open_channels:
            open_channels[broker] = pika.BlockingConnection(pika.URLParameters(broker)).channel()
            open_channels[broker].confirm_delivery()
        try:
            open_channels[broker].basic_publish("", "pack", event, pika.BasicProperties(delivery_mode=2))
        except pika.exceptions.AMQPError:
            del open_channels[broker]
            return
        delete(store, key)


def lead(store, me, work):
    while True:
        lease = grant(store, 2)
        while not (token := create(store, "leader", me, lease)) and keep_alive(store, lease):
            time.sleep(0.2)
        while token and put_if_leader(store, "schedule", work(), "leader", token):
            keep_alive(store, lease)
