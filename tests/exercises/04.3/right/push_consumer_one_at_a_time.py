"""A durable push consumer with one unacknowledged message at most, so nothing ages in the client. A heartbeat
covers the work, and one compare-and-set books it."""

import asyncio
import json

import nats
from nats.js.api import ConsumerConfig
from nats.js.errors import KeyWrongLastSequenceError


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
    subscription = await js.subscribe(
        "orders.*",
        queue="billing",
        durable="billing",
        stream="ORDERS",
        manual_ack=True,
        config=ConsumerConfig(ack_wait=ack_wait_s, max_ack_pending=1),
    )
    while True:
        try:
            message = await subscription.next_msg(timeout=5)
        except nats.errors.TimeoutError:
            continue
        heartbeat = asyncio.create_task(keep_alive(message, ack_wait_s))
        try:
            order = json.loads(message.data)
            await book(accounts, order, await price(order))
        finally:
            heartbeat.cancel()
        await message.ack()
