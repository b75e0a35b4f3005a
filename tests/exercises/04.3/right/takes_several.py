"""Takes up to five orders at once and keeps all of them alive until each has been acknowledged."""

import asyncio
import json

from nats.js.api import ConsumerConfig
from nats.js.errors import KeyWrongLastSequenceError


async def keep(in_hand, every_s):
    while True:
        await asyncio.sleep(every_s)
        for message in list(in_hand):
            await message.in_progress()


async def add_once(accounts, order, price):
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
            return await accounts.update(order["account"], json.dumps(account).encode(), last=entry.revision)
        except KeyWrongLastSequenceError:
            pass


async def billing(nc, price, ack_wait_s):
    js = nc.jetstream()
    accounts = await js.key_value("accounts")
    consumer = await js.pull_subscribe(
        "orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s)
    )
    in_hand = []
    keeper = asyncio.create_task(keep(in_hand, ack_wait_s / 4))
    try:
        while True:
            try:
                in_hand += await consumer.fetch(5, timeout=1)
            except asyncio.TimeoutError:  # fetch() raises this one, too, when it asks for several
                continue
            while in_hand:
                message = in_hand[0]
                await add_once(accounts, json.loads(message.data), price)
                await message.ack()
                in_hand.remove(message)
    finally:
        keeper.cancel()
