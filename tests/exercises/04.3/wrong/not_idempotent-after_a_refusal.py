"""Looks for the order once: when its update is refused, it only reads the new total, and adds again."""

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
    consumer = await js.pull_subscribe(
        "orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s)
    )
    while True:
        message = await next_message(consumer)
        order = json.loads(message.data)
        working = asyncio.create_task(keep(message, ack_wait_s / 3))
        try:
            amount = await price(order)
        finally:
            working.cancel()
        await book(accounts, order, amount)
        await message.ack()


async def keep(message, every_s):
    while True:
        await asyncio.sleep(every_s)
        await message.in_progress()


async def book(accounts, order, amount):
    entry = await accounts.get(order["account"])
    if order["id"] in json.loads(entry.value)["orders"]:
        return
    while True:
        account = json.loads(entry.value)
        account["total"] += amount
        account["orders"].append(order["id"])
        try:
            await accounts.update(order["account"], json.dumps(account).encode(), last=entry.revision)
            return
        except KeyWrongLastSequenceError:
            entry = await accounts.get(order["account"])  # somebody has written meanwhile
