"""Prices several orders at once, and each writes the account that it has read before, by put."""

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
        "orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s)
    )

    async def book(message):
        order = json.loads(message.data)
        account = json.loads((await accounts.get(order["account"])).value)
        if order["id"] not in account["orders"]:
            pricing = asyncio.create_task(price(order))
            while not pricing.done():
                await asyncio.wait({pricing}, timeout=ack_wait_s / 3)
                await message.in_progress()
            account["total"] += pricing.result()
            account["orders"].append(order["id"])
            await accounts.put(order["account"], json.dumps(account).encode())
        await message.ack()

    while True:
        try:
            messages = await consumer.fetch(10, timeout=1)
        except asyncio.TimeoutError:
            continue
        await asyncio.gather(*map(book, messages))
