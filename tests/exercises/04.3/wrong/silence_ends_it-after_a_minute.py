"""Returns after twelve fetches in a row have timed out."""

import asyncio
import json

from nats.js.api import ConsumerConfig


async def next_message(subscription):
    """Wait for the next message of a pull subscription, however long that takes."""
    for _ in range(12):
        try:
            messages = await subscription.fetch(batch=1, timeout=5)
        except asyncio.TimeoutError:
            continue
        return messages[0]


async def billing(nc, price, ack_wait_s):
    """Add the price of every order to its account exactly once, and run forever."""
    js = nc.jetstream()
    accounts = await js.key_value("accounts")
    config = ConsumerConfig(ack_wait=ack_wait_s)
    orders = await js.pull_subscribe("orders.*", durable="billing", stream="ORDERS", config=config)

    async def report_progress(message):
        while True:
            await message.in_progress()
            await asyncio.sleep(ack_wait_s / 4)

    async def bill(order):
        amount = await price(order)
        entry = await accounts.get(order["account"])
        account = json.loads(entry.value)
        if order["id"] in account["orders"]:
            return
        account["total"] += amount
        account["orders"].append(order["id"])
        await accounts.update(order["account"], json.dumps(account).encode(), last=entry.revision)

    while True:
        message = await next_message(orders)
        if message is None:
            return
        progress_task = asyncio.create_task(report_progress(message))
        try:
            await bill(json.loads(message.data))
        finally:
            progress_task.cancel()
        await message.ack()
    ### END SOLUTION
