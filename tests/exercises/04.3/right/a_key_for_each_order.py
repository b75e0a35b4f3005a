"""A key for each order in a bucket of its own; the total is derived from them, so no step harms when repeated."""

import asyncio
import json

import nats
from nats.js.api import ConsumerConfig


async def next_message(consumer):
    while True:
        try:
            return (await consumer.fetch(1, timeout=5))[0]
        except nats.errors.TimeoutError:
            continue  # nothing new yet


async def all_keys(bucket):
    while True:
        try:
            return await bucket.keys()
        except nats.js.errors.NoKeysError:
            continue  # nats-py 2.16 says so when the keys arrive while it asks how many there are


async def billing(nc, price, ack_wait_s):
    js = nc.jetstream()
    accounts = await js.key_value("accounts")
    booked = await js.create_key_value(bucket="booked")
    consumer = await js.pull_subscribe(
        "orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s)
    )
    while True:
        message = await next_message(consumer)
        order = json.loads(message.data)
        pricing = asyncio.create_task(price(order))
        while not pricing.done():
            await asyncio.wait({pricing}, timeout=ack_wait_s / 3)
            await message.in_progress()
        name = order["account"]
        await booked.put(f"{name}.{order['id']}", str(pricing.result()).encode())  # the same again does nothing
        entry = await accounts.get(name)
        mine = [key for key in await all_keys(booked) if key.startswith(name + ".")]
        amounts = [json.loads((await booked.get(key)).value) for key in mine]
        value = {"total": sum(amounts), "orders": [key[len(name) + 1 :] for key in mine]}
        await accounts.update(name, json.dumps(value).encode(), last=entry.revision)
        await message.ack()
