"""The code that several wrong answers to 04.3 share. Each adds its own mistake with `edited_answer`."""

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


async def still_working(message, pause):
    while True:
        await asyncio.sleep(pause)
        await message.in_progress()


async def billing(nc, price, ack_wait_s):
    js = nc.jetstream()
    accounts = await js.key_value("accounts")
    consumer = await js.pull_subscribe(
        "orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s)
    )
    while True:
        message = await next_message(consumer)
        order = json.loads(message.data)
        amount = None
        while True:
            entry = await accounts.get(order["account"])
            account = json.loads(entry.value)
            if order["id"] in account["orders"]:
                break
            if amount is None:
                beat = asyncio.create_task(still_working(message, ack_wait_s / 3))
                try:
                    amount = await price(order)
                finally:
                    beat.cancel()
            account["total"] += amount
            account["orders"].append(order["id"])
            try:
                await accounts.update(order["account"], json.dumps(account).encode(), last=entry.revision)
                break
            except KeyWrongLastSequenceError:
                continue
        await message.ack()
