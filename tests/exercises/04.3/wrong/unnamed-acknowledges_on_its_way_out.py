"""The acknowledgement stands in a `finally`: when the server refuses the booking, it is sent all the same."""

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

    async def keep(message):
        while True:
            await asyncio.sleep(ack_wait_s / 3)
            await message.in_progress()

    while True:
        message = await next_message(consumer)
        order = json.loads(message.data)
        keeping = asyncio.create_task(keep(message))
        try:
            amount = await price(order)
        finally:
            keeping.cancel()
        try:
            while True:
                entry = await accounts.get(order["account"])
                account = json.loads(entry.value)
                if order["id"] in account["orders"]:
                    break
                account["total"] += amount
                account["orders"].append(order["id"])
                try:
                    await accounts.update(order["account"], json.dumps(account).encode(), last=entry.revision)
                    break
                except nats.js.errors.KeyWrongLastSequenceError:
                    continue
        finally:
            await message.ack()
