"""Says in_progress() once for each order, as if that held until the ack."""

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


async def book(accounts, order, price):
    amount = None
    while True:
        entry = await accounts.get(order["account"])
        account = json.loads(entry.value)
        if order["id"] in account["orders"]:
            return
        if amount is None:
            amount = await price(order)
            continue  # time has passed: read the account again
        account["total"] += amount
        account["orders"].append(order["id"])
        try:
            await accounts.update(order["account"], json.dumps(account).encode(), last=entry.revision)
            return
        except KeyWrongLastSequenceError:
            pass  # somebody wrote after we had read


async def bill(accounts, message, price):
    await message.in_progress()
    await book(accounts, json.loads(message.data), price)
    await message.ack()


async def billing(nc, price, ack_wait_s):
    js = nc.jetstream()
    accounts = await js.key_value("accounts")
    consumer = await js.pull_subscribe(
        "orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s)
    )
    tasks = set()
    while True:
        message = await next_message(consumer)
        tasks.add(asyncio.create_task(bill(accounts, message, price)))
        for task in [task for task in tasks if task.done()]:
            tasks.remove(task)
            task.result()  # if it has failed, we end with its exception
