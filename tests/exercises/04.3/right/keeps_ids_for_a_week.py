"""Stores the time with each order ID, and removes the IDs that are older than a week."""

import asyncio
import json
import time

from nats.js.api import ConsumerConfig
from nats.js.errors import KeyWrongLastSequenceError


async def next_message(subscription):
    while True:
        try:
            messages = await subscription.fetch(batch=1, timeout=5)
        except asyncio.TimeoutError:
            continue
        return messages[0]


async def billing(nc, price, ack_wait_s):
    js = nc.jetstream()
    bucket = await js.key_value("accounts")
    subscription = await js.pull_subscribe("orders.*", durable="billing", config=ConsumerConfig(ack_wait=ack_wait_s))

    async def heartbeat(message):
        while True:
            await asyncio.sleep(ack_wait_s / 2)
            await message.in_progress()

    while True:
        message = await next_message(subscription)
        order = json.loads(message.data)
        task = asyncio.create_task(heartbeat(message))
        try:
            amount = await price(order)
        finally:
            task.cancel()
        while True:
            entry = await bucket.get(order["account"])
            account = json.loads(entry.value)
            account["orders"] = [o for o in account["orders"] if o[1] > time.time() - 7 * 86400]
            if any(o[0] == order["id"] for o in account["orders"]):
                break
            account["total"] += amount
            account["orders"].append([order["id"], time.time()])
            try:
                await bucket.update(order["account"], json.dumps(account).encode(), last=entry.revision)
                break
            except KeyWrongLastSequenceError:
                continue
        await message.ack()
