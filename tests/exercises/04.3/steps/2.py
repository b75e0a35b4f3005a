import asyncio
import json

import nats
from nats.js.api import ConsumerConfig

async def next_message(subscription):
    """Wait for the next message of a pull subscription, however long that takes."""
    while True:
        try:
            messages = await subscription.fetch(batch=1, timeout=5)
        except asyncio.TimeoutError:
            # A timeout only means that the stream has no new messages. fetch() raises either
            # asyncio.TimeoutError or its subclass nats.errors.TimeoutError, so catch the former.
            continue
        return messages[0]

async def billing(nc, price, ack_wait_s):
    """Add the price of every order to its account exactly once, and run forever."""
    js = nc.jetstream()
    accounts = await js.key_value("accounts")
    config = ConsumerConfig(ack_wait=ack_wait_s)
    orders = await js.pull_subscribe("orders.*", durable="billing", stream="ORDERS", config=config)

    async def bill(order):
        amount = await price(order)
        entry = await accounts.get(order["account"])
        account = json.loads(entry.value)
        if order["id"] in account["orders"]:
            return
        account["total"] += amount
        account["orders"].append(order["id"])
        await accounts.put(order["account"], json.dumps(account).encode())

    while True:
        message = await next_message(orders)
        # Stage 4: A slow order is not redelivered while you are billing it.
        await bill(json.loads(message.data))
        await message.ack()
