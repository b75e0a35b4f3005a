"""Strictly one after the other: max_ack_pending=1 keeps the order also after a crash."""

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


async def billing(nc, price, ack_wait_s):
    js = nc.jetstream()
    accounts = await js.key_value("accounts")
    consumer = await js.pull_subscribe(
        "orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s, max_ack_pending=1)
    )
    while True:
        message = await next_message(consumer)
        order = json.loads(message.data)
        pricing = asyncio.create_task(price(order))
        while not pricing.done():
            await asyncio.wait({pricing}, timeout=ack_wait_s / 3)
            await message.in_progress()
        amount = pricing.result()
        entry = await accounts.get(order["account"])
        account = json.loads(entry.value)
        if order["id"] not in account["orders"]:
            account["total"] += amount
            account["orders"].append(order["id"])
            await accounts.update(order["account"], json.dumps(account).encode(), last=entry.revision)
        await message.ack()
