"""Works on orders in parallel and says in_progress() only once, before pricing, so a slow order is delivered and
priced again. Breaks 'an order may be priced again, but not because its price is slow'."""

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

    async def process(message):
        order = json.loads(message.data)
        await message.in_progress()
        await book(accounts, order, await price(order))
        await message.ack()

    async with asyncio.TaskGroup() as group:
        while True:
            group.create_task(process(await next_message(consumer)))
