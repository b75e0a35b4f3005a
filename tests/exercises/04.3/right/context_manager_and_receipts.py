"""A context manager keeps the message alive. The account holds a receipt for each order and is read before pricing,
so a booked order is not priced again."""

import asyncio
import contextlib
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


@contextlib.asynccontextmanager
async def working_on(message, every_s):
    async def beat():
        while True:
            await message.in_progress()
            await asyncio.sleep(every_s)

    task = asyncio.create_task(beat())
    try:
        yield json.loads(message.data)
    finally:
        task.cancel()


async def settle(accounts, order, price):
    amount = None
    while True:
        entry = await accounts.get(order["account"])
        receipts = json.loads(entry.value)["orders"]
        if any(receipt["id"] == order["id"] for receipt in receipts):
            return
        if amount is None:
            amount = await price(order)
        receipts.append({"id": order["id"], "amount": amount})
        account = {"total": json.loads(entry.value)["total"] + amount, "orders": receipts}
        with contextlib.suppress(KeyWrongLastSequenceError):
            await accounts.update(order["account"], json.dumps(account).encode(), last=entry.revision)
            return


async def billing(nc, price, ack_wait_s):
    js = nc.jetstream()
    accounts = await js.key_value("accounts")
    config = ConsumerConfig(ack_wait=ack_wait_s)
    consumer = await js.pull_subscribe("orders.*", durable="billing", stream="ORDERS", config=config)
    while True:
        message = await next_message(consumer)
        async with working_on(message, ack_wait_s / 5) as order:
            await settle(accounts, order, price)
        await message.ack_sync(timeout=10)
