"""Waits for the price in slices, saying in_progress() between them. It tries one compare-and-set, and on a conflict
gives the message back with nak()."""

import asyncio
import json

import nats
from nats.js.api import ConsumerConfig
from nats.js.errors import KeyWrongLastSequenceError


async def next_message(consumer):
    while True:
        try:
            return (await consumer.fetch(1, timeout=5))[0]
        except nats.errors.TimeoutError:
            continue  # nothing new yet


async def billing(nc, price, ack_wait_s):
    js = nc.jetstream()
    accounts = await js.key_value("accounts")
    config = ConsumerConfig(ack_wait=ack_wait_s)
    consumer = await js.pull_subscribe("orders.*", durable="billing", stream="ORDERS", config=config)
    while True:
        message = await next_message(consumer)
        order = json.loads(message.data)
        pricing = asyncio.ensure_future(price(order))
        while not pricing.done():
            await message.in_progress()
            await asyncio.wait([pricing], timeout=ack_wait_s / 3)
        await message.in_progress()
        entry = await accounts.get(order["account"])
        old = json.loads(entry.value)
        if order["id"] not in old["orders"]:
            new = {"total": old["total"] + pricing.result(), "orders": [*old["orders"], order["id"]]}
            try:
                await accounts.update(entry.key, json.dumps(new).encode(), last=entry.revision)
            except KeyWrongLastSequenceError:
                await message.nak()
                continue
        await message.ack()
