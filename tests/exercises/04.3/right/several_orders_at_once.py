"""Up to four orders are in work at once, each in a task with its own heartbeat; compare-and-set settles conflicts
between them and with late writes."""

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
    room = asyncio.Semaphore(4)

    async def process(message):
        heartbeat = asyncio.create_task(keep_alive(message, ack_wait_s))
        try:
            order = json.loads(message.data)
            await book(accounts, order, await price(order))
            await message.ack()
        finally:
            heartbeat.cancel()
            room.release()

    async with asyncio.TaskGroup() as group:
        while True:
            await room.acquire()
            group.create_task(process(await next_message(consumer)))
