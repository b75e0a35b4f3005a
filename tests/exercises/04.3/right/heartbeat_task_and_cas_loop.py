"""A heartbeat task runs beside the work. Total and order id go into the account in one compare-and-set, repeated on
a conflict, before the ack."""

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


async def keep_alive(message, ack_wait_s):
    while True:
        await asyncio.sleep(ack_wait_s / 4)
        await message.in_progress()


async def book(accounts, order, amount):
    while True:
        entry = await accounts.get(order["account"])
        account = json.loads(entry.value)
        if order["id"] in account["orders"]:
            return
        account["total"] += amount
        account["orders"].append(order["id"])
        try:
            await accounts.update(order["account"], json.dumps(account).encode(), last=entry.revision)
            return
        except KeyWrongLastSequenceError:
            continue


async def billing(nc, price, ack_wait_s):
    js = nc.jetstream()
    accounts = await js.key_value("accounts")
    config = ConsumerConfig(ack_wait=ack_wait_s)
    consumer = await js.pull_subscribe("orders.*", durable="billing", stream="ORDERS", config=config)
    while True:
        message = await next_message(consumer)
        order = json.loads(message.data)
        heartbeat = asyncio.create_task(keep_alive(message, ack_wait_s))
        try:
            amount = await price(order)
            await book(accounts, order, amount)
        finally:
            heartbeat.cancel()
        await message.ack()
