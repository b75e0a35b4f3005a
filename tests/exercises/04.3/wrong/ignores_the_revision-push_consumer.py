"""Reads from a push consumer, and writes the account with put."""

import asyncio
import contextlib
import json

from nats.js.api import AckPolicy, ConsumerConfig, DeliverPolicy
from nats.js.errors import KeyWrongLastSequenceError


@contextlib.asynccontextmanager
async def keep_alive(message, every_s):
    async def beat():
        while True:
            await asyncio.sleep(every_s)
            await message.in_progress()

    task = asyncio.create_task(beat())
    try:
        yield
    finally:
        task.cancel()


async def billing(nc, price, ack_wait_s):
    js = nc.jetstream()
    accounts = await js.key_value("accounts")
    config = ConsumerConfig(
        ack_wait=ack_wait_s, ack_policy=AckPolicy.EXPLICIT, deliver_policy=DeliverPolicy.ALL, max_deliver=-1
    )
    subscription = await js.subscribe("orders.*", durable="billing", stream="ORDERS", config=config, manual_ack=True)
    async for message in subscription.messages:
        order = json.loads(message.data)
        async with keep_alive(message, ack_wait_s / 4):
            amount = None
            while True:
                entry = await accounts.get(order["account"])
                account = json.loads(entry.value)
                if order["id"] in account["orders"]:
                    break
                if amount is None:
                    amount = await price(order)
                account["total"] += amount
                account["orders"].append(order["id"])
                try:
                    await accounts.put(order["account"], json.dumps(account).encode())
                    break
                except KeyWrongLastSequenceError:
                    continue
        await message.ack_sync()
